// Gives the programs of the guides and the examples to `findBugs`: two instances on PostgreSQL.
//
//   npm run suite -- guide-bugs [NAME...] [--only FAULT] [--verbose]

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type FindBugsReport, findBugs } from 'klamm/testing'
import pg from 'pg'
import { readFile, repositoryRoot } from '../../../scripts/repository.ts'
import { freePorts } from '../free-ports.ts'
import { postgresPrograms, startPostgres } from '../outbox/postgres.ts'
import { bundledApplication } from '../package/bundled.ts'
import { examplePrograms } from './examples.ts'
import { guidePrograms } from './guides.ts'
import { partitionPrograms } from './partitions.ts'
import type { Program } from './program.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { only: { type: 'string' }, verbose: { type: 'boolean' } },
})
const programs = { ...partitionPrograms, ...guidePrograms, ...examplePrograms }

/**
 * Writes the files twice. Those in `service` use the bundle, which starts faster. Those at the top
 * are for `act` and `check`, which share the source with the search's cluster.
 */
function install({ files, modulesOf = 'test' }: Program): string {
  const directory = temporaryDirectory()
  const modules = join(directory, 'service/node_modules')
  mkdirSync(modules, { recursive: true })
  symlinkSync(join(repositoryRoot, modulesOf, 'node_modules'), join(directory, 'node_modules'))
  symlinkSync(join(bundledApplication, 'node_modules/klamm'), join(modules, 'klamm'))
  symlinkSync(join(repositoryRoot, 'test/node_modules/pg'), join(modules, 'pg'))
  const support = readFile('test/integration/guide-bugs/service.ts')
  const all = { ...files, 'support.ts': support, 'package.json': '{"type":"module"}' }
  for (const [name, code] of Object.entries(all))
    for (const folder of ['.', 'service']) writeFileSync(join(directory, folder, name), code)
  return directory
}

async function search(program: Program): Promise<FindBugsReport> {
  const directory = install(program)
  await using server = await startPostgres(postgresPrograms ?? assert.fail('install PostgreSQL'))
  await using stack = new AsyncDisposableStack()
  const db = stack.adopt(new pg.Pool({ connectionString: server.url }), pool => pool.end())
  await db.on('error', () => {}).query(`CREATE TABLE results (text text); ${program.tables ?? ''}`)
  const first = await freePorts(3)
  const [second, receiverPort] = [first + 1, first + 2]
  const dependencies: Record<string, string> = { DATABASE_URL: server.url }
  if (program.hasReceiver) {
    const receiver = createServer((request, response) =>
      text(request)
        .then(body => db.query('INSERT INTO results VALUES ($1)', [body]))
        .then(
          () => response.end(),
          () => response.destroy(),
        ),
    )
    await once(stack.use(receiver).listen(receiverPort, '127.0.0.1'), 'listening')
    dependencies.RECEIVER_URL = `http://127.0.0.1:${receiverPort}`
  }
  const context = { db, directory, url: `http://127.0.0.1:${first}` }
  const port = `$((KLAMM_INSTANCE == 1 ? ${first} : ${second}))`
  const { topics, ready, skip } = program
  return await findBugs({
    command: `PORT=${port} exec "${process.execPath}" --no-warnings service/main.ts`,
    cwd: directory,
    topics,
    ready,
    skip,
    dependencies,
    instances: 2,
    zones: 1,
    timeoutMs: 60_000,
    only: values.only,
    log: values.verbose ? console.error : () => {},
    act: (id, cluster) => program.act({ ...context, id, cluster }),
    check: (id, cluster) => program.check({ ...context, id, cluster }),
  })
}

for (const name of positionals.length > 0 ? positionals : Object.keys(programs)) {
  const program = programs[name] ?? assert.fail(`the programs are ${Object.keys(programs)}`)
  const startMs = performance.now()
  const verdict = await search(program).then(
    ({ covered, notReached }) => `passed ${covered.length} runs, ${notReached.length} not reached`,
    (error: Error) => {
      process.exitCode = 1
      return `FAILED\n${error.message}`
    },
  )
  console.log(`${name}, ${Math.round((performance.now() - startMs) / 1_000)} s: ${verdict}`)
}
