// klamm user: manages SCRAM users. Passwords are prompted for or read from standard input, because
// every user of the machine can see a command line.

import { Buffer } from 'node:buffer'
import { isCancel, password as prompt } from '@clack/prompts'
import { ConfigError } from '@klamm/base/env'
import { decodeText } from '@klamm/base/node'
import type { Admin } from '@klamm/client'
import { Command } from 'commander'
import { warn } from '../config-file.ts'
import { exitWith, printRows, printStatus } from '../output.ts'
import { AdminCommand } from './admin-command.ts'

/**
 * The highest iteration count that Kafka accepts. More iterations make it slower to brute-force
 * stored credentials.
 */
const iterations = 16_384

const maxPasswordBytes = 64 * 1024

export function userCommand(): Command {
  return new Command('user')
    .description('manage SASL/SCRAM users and their passwords')
    .addCommand(list())
    .addCommand(create())
    .addCommand(change())
    .addCommand(remove())
}

function list(): Command {
  return new AdminCommand('ls').description('list users').connected(async ({ admin, globals }) => {
    printRows(globals, await admin.describeScramUsers(), [
      { title: 'USER', cell: ({ user }) => user },
      {
        title: 'MECHANISMS',
        cell: ({ credentials }) => credentials.map(({ mechanism }) => mechanism).join(', '),
      },
    ])
  })
}

function create(): Command {
  return new AdminCommand('create')
    .description('create a user; prompts for the password or reads it from standard input')
    .argument('<name>')
    .connected(async ({ admin }, user: string) => {
      if (await exists(admin, user)) throw new ConfigError(`user ${user} already exists`)
      await setPassword(admin, user, await newPassword(user))
      printStatus(`created user ${user}`)
    })
}

function change(): Command {
  return new AdminCommand('password')
    .description('change a password; prompts for it or reads it from standard input')
    .argument('<name>')
    .connected(async ({ admin }, user: string) => {
      if (!(await exists(admin, user))) throw exitWith('notFound', `there is no user ${user}`)
      await setPassword(admin, user, await newPassword(user))
      printStatus(`changed the password of user ${user}`)
    })
}

function remove(): Command {
  return new AdminCommand('delete')
    .description('delete a user')
    .argument('<name>')
    .connected(async ({ admin }, user: string) => {
      if (!(await exists(admin, user))) throw exitWith('notFound', `there is no user ${user}`)
      await admin.alterScramUsers([{ user, password: null }])
      printStatus(`deleted user ${user}`)
    })
}

async function exists(admin: Admin, user: string): Promise<boolean> {
  return (await admin.describeScramUsers()).some(each => each.user === user)
}

/** Sets the password for every SCRAM mechanism. */
async function setPassword(admin: Admin, user: string, password: string): Promise<void> {
  if (password === '') throw new ConfigError('the password must not be empty')
  await admin.alterScramUsers([{ user, password, iterations }])
}

async function newPassword(user: string): Promise<string> {
  if (process.stdin.isTTY !== true) return await pipedPassword()
  const ask = async (message: string): Promise<string> => {
    const answer = await prompt({ message, output: process.stderr })
    if (isCancel(answer)) throw new ConfigError('cancelled; nothing was changed')
    return answer ?? ''
  }
  const password = await ask(`Password for ${user}`)
  if (password === (await ask('Repeat the password'))) return password
  throw new ConfigError('passwords do not match; nothing was changed')
}

async function pipedPassword(): Promise<string> {
  const name = 'the password on standard input'
  let bytes = Buffer.alloc(0)
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk])
    if (bytes.length > maxPasswordBytes) {
      throw new ConfigError(`${name} must be at most ${maxPasswordBytes} bytes`)
    }
  }
  const text = decodeText(bytes, name)
  const password = text.replace(/\n$/, '')
  if (/^\s|\s$|\n/.test(password)) {
    warn(`${name} has surrounding spaces or line breaks; they are kept in the password`)
  }
  return password
}
