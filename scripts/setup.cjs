// Prepares a checkout for the npm scripts: installs the locked dependencies, and makes sure that
// `node` in a script is version 26 or newer (docs/internals/design/runtime.md#the-bundle). It runs
// on whatever Node the user has, so it is plain JavaScript.

const { spawnSync } = require('node:child_process')
const { existsSync, rmSync } = require('node:fs')
const { join } = require('node:path')

const root = join(__dirname, '..')
const pinnedNode = join(root, 'node_modules', '.bin', 'node')
const neededMajor = 26

/** Returns the Node binary that scripts will run on. Exits if the checkout cannot be used. */
function setUp(installFlags = []) {
  checkPlatform()
  const isOld = Number.parseInt(process.versions.node, 10) < neededMajor
  if (isOld && process.platform !== 'linux') refuse()
  const { packageManager } = require(join(root, 'package.json'))
  const install = ['install', '--frozen-lockfile', '--reporter=append-only', ...installFlags]
  const { status, error } = spawnSync(
    'npx',
    ['-y', '--prefer-offline', packageManager, ...install],
    {
      cwd: root,
      stdio: 'inherit',
    },
  )
  if (error !== undefined) console.error(`cannot run npx, which comes with npm: ${error.message}`)
  if (status !== 0) process.exit(status || 1)
  if (existsSync(pinnedNode) && spawnSync(pinnedNode, ['--version']).status === 0) return pinnedNode
  // On Alpine the binary is installed but cannot run, and would hide the system's Node.
  rmSync(pinnedNode, { force: true })
  return isOld ? refuse() : process.execPath
}

/** The scripts need a POSIX shell, so those that users run call this before they start one. */
function checkPlatform() {
  if (process.platform !== 'win32') return
  console.error(
    'A clone of Klamm does not work on Windows: use WSL, the Windows Subsystem for Linux. ' +
      'The package that `npm run build` makes there also runs on Windows.',
  )
  process.exit(1)
}

function refuse() {
  console.error(
    `Install Node.js ${neededMajor} or newer to run Klamm from its source: this is Node.js ` +
      `${process.versions.node}, and a newer one is installed automatically only on Linux ` +
      'with glibc and libatomic.',
  )
  process.exit(1)
}

/**
 * The `prepare` script, which builds the package when npm installs it from git. It also runs for
 * `pnpm install` and `npx klamm` in a checkout, and a second time before npm packs the clone.
 */
function prepare() {
  const { npm_command: command, npm_config_user_agent: agent = '' } = process.env
  const isBuilt = existsSync(join(root, 'dist', 'klamm', 'index.d.ts'))
  if (!agent.startsWith('npm/') || command === 'exec' || isBuilt || process.env.KLAMM_SETUP) return
  process.env.KLAMM_SETUP = '1'
  // The build needs neither TypeDoc nor its second TypeScript.
  const node = setUp(['--filter=!@klamm/api-reference'])
  const { status } = spawnSync(node, [join(__dirname, 'build.ts')], { stdio: 'inherit' })
  if (status !== 0) process.exit(status || 1)
}

if (process.argv[2] === 'prepare') prepare()
else if (process.argv[2] === 'platform') checkPlatform()
else {
  process.env.KLAMM_SETUP = '1'
  setUp()
}
