// The data directory that the processes of a workspace share in development, and what counts as
// development.

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import { isUnused } from '@klamm/node/directory/first-start'
import type { Variables } from '@klamm/node/settings/broker-environment'
import { tryLockAsOwner } from './sharing/owner-lock.ts'

export const developmentName = '.klamm-dev'

const pnpmFile = 'pnpm-workspace.yaml'
const workspaceFiles = ['lerna.json', 'nx.json', 'rush.json']

/** Hosting platforms and process managers set these, and not all of them set NODE_ENV. */
const platformVariables = [
  'AWS_LAMBDA_FUNCTION_NAME',
  'CF_INSTANCE_GUID',
  'CLOUD_RUN_JOB',
  'CONTAINER_APP_NAME',
  'DYNO',
  'ECS_CONTAINER_METADATA_URI_V4',
  'FLY_APP_NAME',
  'K_SERVICE',
  'KAMAL_VERSION',
  'KUBERNETES_SERVICE_HOST',
  'NOMAD_ALLOC_ID',
  'pm_id',
  'RAILWAY_REPLICA_ID',
  'RENDER',
  'SUPERVISOR_PROCESS_NAME',
  'VERCEL_REGION',
  'WEBSITE_INSTANCE_ID',
]

/** Why this process counts as deployed. Undefined in development. */
export function productionSign(env: Variables): string | undefined {
  const { NODE_ENV: mode } = env
  if (mode) return /^(development|dev|local|test)$/.test(mode) ? undefined : `NODE_ENV is ${mode}`
  // Terminals and CI jobs inherit systemd's variables, so only the process that it started counts.
  if ([process.pid, process.ppid].includes(Number(env.SYSTEMD_EXEC_PID || Number.NaN)))
    return 'systemd has started this process'
  const name = platformVariables.find(each => env[each])
  return name && `${name} is set`
}

/** `node --test` sets the second variable. */
export function isTest(env: Variables): boolean {
  return env.NODE_ENV === 'test' || Boolean(env.NODE_TEST_CONTEXT)
}

/** Why a process that uses the directory may not be meant to. Undefined if NODE_ENV says so. */
export function developmentDoubt(env: Variables): string | undefined {
  if (isTest(env)) return 'in a test, call useTestCluster'
  if (env.NODE_ENV) return undefined
  const advice = 'set KLAMM_BROKER_DATA_DIRECTORY, or NODE_ENV=development'
  return `a deploy may delete it; ${advice}${turborepoHint(env)}`
}

/** A further sentence for a message about missing variables. Empty outside Turborepo. */
export function turborepoHint(env: Variables): string {
  if (!env.TURBO_HASH) return ''
  return '. Turborepo removes variables: list NODE_ENV and KLAMM_* in passThroughEnv of turbo.json'
}

/** The nearest folder, from `start` upwards, that lists the packages of a workspace. */
export function workspaceRoot(start: string): string | undefined {
  const folders = foldersOfProject(start)
  return folders.find(listsPackages) ?? folders.findLast(folder => has(folder, pnpmFile))
}

/**
 * The directory at the root of the workspace, or else of the repository, or else of the package.
 * One that lies between there and `start` is moved to the root, or reported if it cannot be.
 */
export function findDevelopmentDirectory(start: string, warn: (text: string) => void): string {
  const folders = foldersOfProject(start)
  const nearestWith = (name: string) => folders.find(folder => has(folder, name))
  const shared = folders.find(listsPackages) ?? nearestWith('.git') ?? workspaceRoot(start)
  const root = shared ?? nearestWith('package.json') ?? start
  const directory = join(root, developmentName)
  for (const folder of folders.slice(0, folders.indexOf(root))) {
    const inner = join(folder, developmentName)
    if (isUnused(inner)) continue
    warn(
      tryMove(inner, directory)
        ? `moved ${inner} to ${directory}, so that the whole workspace shares its jobs`
        : `the jobs in ${inner} do not run, because the workspace uses ${directory}. To run them, ` +
            `start a worker with KLAMM_BROKER_DATA_DIRECTORY=${inner}; then delete that directory`,
    )
  }
  return directory
}

/** False if `from` is in use, or `to` exists. */
function tryMove(from: string, to: string): boolean {
  if (existsSync(to)) return false
  try {
    using lock = tryLockAsOwner(from)
    if (lock !== undefined) renameSync(from, to)
    return lock !== undefined
  } catch {
    return false
  }
}

/** The directory ignores itself, so that no file of the user's changes. Throws ConfigError. */
export function createIgnored(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    if (!has(directory, '.gitignore')) writeFileSync(join(directory, '.gitignore'), '*\n')
  } catch (cause) {
    const problem = `cannot store jobs in ${directory}: ${(cause as Error).message}`
    throw new ConfigError(`${problem}; set KLAMM_BROKER_DATA_DIRECTORY`, { cause })
  }
}

/** Ends at the repository's root, and below the home directory, which unrelated projects share. */
function foldersOfProject(folder: string): string[] {
  const parent = dirname(folder)
  const isLast = parent === folder || has(folder, '.git')
  // `os.homedir` throws in a container whose user has no home.
  const home = process.env.HOME ?? process.env.USERPROFILE
  if (isLast || (parent === home && !has(parent, 'package.json'))) return [folder]
  return [folder, ...foldersOfProject(parent)]
}

function has(folder: string, name: string): boolean {
  return existsSync(join(folder, name))
}

function listsPackages(folder: string): boolean {
  const hasFile = workspaceFiles.some(name => has(folder, name))
  return hasFile || listsPnpmPackages(folder) || listsWorkspaces(folder)
}

/** pnpm also keeps the settings of a single package in this file, which then lists at most `.`. */
function listsPnpmPackages(folder: string): boolean {
  if (!has(folder, pnpmFile)) return false
  const text = readFileSync(join(folder, pnpmFile), 'utf8').replaceAll(/#.*|\r|\uFEFF/g, '')
  const [, list = ''] = /^[\s{]*["']?packages["']? *:(.*(?:\n(?:[ \t-].*)?)*)/m.exec(text) ?? []
  return /[\p{L}\d*]/u.test(list)
}

function listsWorkspaces(folder: string): boolean {
  try {
    const text = readFileSync(join(folder, 'package.json'), 'utf8')
    return JSON.parse(text.trim()).workspaces !== undefined
  } catch {
    return false
  }
}
