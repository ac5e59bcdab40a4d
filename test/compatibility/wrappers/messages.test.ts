// What the compiler reports for common mistakes with a definition. messages.txt has the whole
// messages, so that a change of the types shows its effect on them.

import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import { API, type Diagnostic } from 'typescript/unstable/sync'
import { expect, onTestFinished, test } from 'vitest'
import { repositoryRoot } from '../../../scripts/repository.ts'

const head = `
import { defineQueue, defineTopic } from '@klamm/client/queue'
import { z } from 'zod'
const data = z.object({ to: z.string() })
const mail = defineQueue('mail', { jobs: { welcome: { data, result: z.number() }, digest: {} } })
const users = defineTopic('users', { events: { joined: data, left: data } })
`

/** The code, and the words with which the first lines must name its mistake. */
const mistakes = [
  ['mail.worker({ welcome: () => 1 })', "'digest' is missing"],
  ['mail.worker({ welcome: () => 1, digest() {}, welcom() {} })', "'welcom' does not exist"],
  ['mail.worker({ welcome: () => 1, digest() {} }, { concurency: 2 })', "'concurency' does not"],
  ['mail.worker(() => 1, { concurency: 2 })', "'concurency' does not exist"],
  ["mail.worker({ welcome: () => 'sent', digest() {} })", "'string' is not assignable"],
  ['mail.worker({ welcome: job => job.data.too, digest() {} })', "'too' does not exist"],
  ["mail.add('welcome', { too: 'a' })", "'too' does not exist"],
  ["mail.add('welcome', { to: 1 })", "'number' is not assignable to type 'string'"],
  ["mail.add('welcome', { to: 'a' }, { dely: 1 })", "'dely' does not exist"],
  ["mail.add('welcom', { to: 'a' })", '"welcom"'],
  ["mail.add('welcome')", 'Expected 2-3 arguments'],
  ["users.publish('joined', { too: 'a' })", "'too' does not exist"],
  ["users.subscribe('crm', { joind() {} })", "'joind' does not exist"],
  ["users.subscribe('crm', { joined() {} }, { concurency: 2 })", "'concurency' does not exist"],
] as const

function linesOf({ text, messageChain = [] }: Diagnostic): string[] {
  return [text, ...messageChain.flatMap(linesOf)].map(line => `  ${line}`)
}

test('the first lines of a message name the mistake', { timeout: 120_000 }, async () => {
  const directory = temporaryDirectory()
  const api = new API({ cwd: directory })
  onTestFinished(() => {
    api.close()
    removeDirectory(directory)
  })
  const [path, config] = [join(directory, 'app.mts'), join(directory, 'tsconfig.json')]
  const source = head + mistakes.map(([code]) => `${code}\n`).join('')
  const project = {
    extends: join(repositoryRoot, 'tsconfig.json'),
    include: ['app.mts'],
    compilerOptions: { typeRoots: [join(repositoryRoot, 'node_modules/@types')] },
  }
  symlinkSync(join(repositoryRoot, 'test/node_modules'), join(directory, 'node_modules'))
  writeFileSync(path, source)
  writeFileSync(config, JSON.stringify(project))
  const program = api.updateSnapshot({ openProjects: [config] }).getProject(config)?.program
  const errors = program?.getSemanticDiagnostics(path) ?? []
  const messages = mistakes.map(([code, words]) => {
    const start = source.indexOf(`${code}\n`)
    const own = errors.filter(({ pos }) => pos >= start && pos < start + code.length)
    const message = own.flatMap(linesOf).join('\n')
    expect.soft(message.slice(0, 400), code).toContain(words)
    return `${code}\n${message}\n`
  })
  await expect(messages.join('\n')).toMatchFileSnapshot('messages.txt')
})
