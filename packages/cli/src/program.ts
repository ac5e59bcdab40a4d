// Builds the tree of CLI commands. A command is a noun followed by a verb, such as `klamm topic
// create`.

import { fileURLToPath } from 'node:url'
import { nodeClock } from '@klamm/base/node'
import { releaseVersion } from '@klamm/base/version'
import { Command } from 'commander'
import { addAliases } from './aliases.ts'
import { kafkaFlags } from './kafka-flags.ts'
import { addGlobalOptions, nameOf } from './options.ts'
import { stopSignal } from './stop-signal.ts'

/**
 * The commands, in the order in which --help lists them. They are imported on demand so that a
 * broker starts quickly.
 */
const commands = new Map<string, () => Promise<Command>>([
  ['up', async () => (await import('./commands/up.ts')).upCommand()],
  ['broker', async () => (await import('./commands/broker.ts')).brokerCommand()],
  ['cluster', async () => (await import('./commands/cluster.ts')).clusterCommand()],
  ['console', async () => (await import('./commands/console.ts')).consoleCommand()],
  ['topic', async () => (await import('./commands/topic.ts')).topicCommand()],
  ['produce', async () => (await import('./commands/produce.ts')).produceCommand()],
  [
    'consume',
    async () => (await import('./commands/consume.ts')).consumeCommand(abortOnStopSignal),
  ],
  ['group', async () => (await import('./commands/group.ts')).groupCommand()],
  ['queue', async () => (await import('./commands/queue/command.ts')).queueCommand()],
  ['subscription', async () => (await import('./commands/subscription.ts')).subscriptionCommand()],
  ['explain', async () => (await import('./commands/explain.ts')).explainCommand()],
  ['schema', async () => (await import('./commands/schema.ts')).schemaCommand(abortOnStopSignal)],
  ['txn', async () => (await import('./commands/txn.ts')).txnCommand()],
  ['config', async () => (await import('./commands/config.ts')).configCommand()],
  ['provision', async () => (await import('./commands/provision.ts')).provisionCommand()],
  ['msk', async () => (await import('./commands/msk.ts')).mskCommand()],
  ['quota', async () => (await import('./commands/quota.ts')).quotaCommand()],
  ['acl', async () => (await import('./commands/acl.ts')).aclCommand()],
  ['user', async () => (await import('./commands/user.ts')).userCommand()],
  ['reassign', async () => (await import('./commands/reassign.ts')).reassignCommand()],
  ['leader', async () => (await import('./commands/leader.ts')).leaderCommand()],
  ['bench', async () => (await import('./commands/bench.ts')).benchCommand(abortOnStopSignal)],
  ['test', async () => (await import('./commands/test.ts')).testCommand()],
  ['fault', async () => (await import('./commands/fault.ts')).faultCommand()],
  ['backup', async () => (await import('./commands/backup.ts')).backupCommand()],
  ['restore', async () => (await import('./commands/restore.ts')).restoreCommand()],
  ['recover', async () => (await import('./commands/recover.ts')).recoverCommand()],
  ['log', async () => (await import('./commands/log.ts')).logCommand()],
])

/** Loads only the command named by the first argument, or all commands if it names none. */
export async function newProgram([first = '']: readonly string[]): Promise<Command> {
  const program = addGlobalOptions(new Command('klamm'))
    .description('job queues and Kafka-compatible broker clusters in Node.js')
    .version(releaseVersion)
  program.addHelpText('afterAll', ({ error }) => (error ? '' : manualHelp()))
  const load = commands.get(first)
  for (const each of load === undefined ? commands.values() : [load]) {
    program.addCommand(await each())
  }
  everyCommand(program, command => addAliases(command, kafkaFlags[nameOf(command)] ?? []))
  if (load === undefined) await addCompletion(program)
  everyCommand(program, command => {
    // For a command with subcommands, print only a pointer to --help after an error, because the
    // full help would scroll the error off the screen.
    const isShort = command.commands.length === 0
    command.exitOverride().showHelpAfterError(isShort || `see \`${nameOf(command)} --help\``)
  })
  return program
}

/** The package has the manual beside its code, and a clone at its top. */
function manualHelp(): string {
  const top = import.meta.url.endsWith('.ts') ? '../../..' : '.'
  return `\nManual: ${fileURLToPath(new URL(`${top}/docs/README.md`, import.meta.url))}`
}

async function addCompletion(program: Command): Promise<void> {
  // `klamm completion bash` prints a script that calls the CLI for completions.
  const { default: completions } = await import('@bomb.sh/tab/commander')
  completions(program, { completionCommandName: 'completion' })
}

/** Returns a signal that is aborted at the first Ctrl-C or SIGTERM. */
function abortOnStopSignal(): AbortSignal {
  const abort = new AbortController()
  void stopSignal(process, nodeClock.monotonicMs).then(() => abort.abort())
  return abort.signal
}

function everyCommand(command: Command, apply: (command: Command) => void): void {
  apply(command)
  for (const below of command.commands) everyCommand(below, apply)
}
