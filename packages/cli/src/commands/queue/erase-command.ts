// `klamm queue erase`: erases tenants, keys or jobs, and waits until no broker's files have them.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { duration, repeated } from '../../arguments.ts'
import { counted, isHumanReadable, printJson, printStatus } from '../../output.ts'
import { confirmation } from './bulk.ts'
import { QueueCommand, withQueue } from './open-queue.ts'

interface Options {
  readonly group?: string[]
  readonly key?: string[]
  readonly children?: true
  readonly wait?: number
  readonly ignoreRetention?: true
}

const shownIds = 10

export function eraseCommand(): Command {
  const tenant = new Option('--tenant, --group <tenant>', 'all jobs of this tenant; repeatable')
  return new QueueCommand('erase')
    .description("delete jobs in any state, and wait until no broker's files have their data")
    .argument('[ids...]')
    .addOption(tenant.argParser(repeated))
    .option('--key <key>', 'all jobs with this key, and its state; repeatable', repeated)
    .option('--wait <duration>', 'fail after this long (default: 1h without progress)', duration)
    .option('--ignore-retention', "delete the records that the queue's topic keeps for consumers")
    .option('--children', 'also erase the jobs that these have invoked or enqueued, in any queue')
    .requiredOption('--yes', confirmation)
    .action((name: string, ids: string[], options: Options, command: Command) => {
      const { group, key, wait: timeoutMs, ignoreRetention, children } = options
      const given = [group && { group }, key && { key }, ids.length > 0 ? { id: ids } : undefined]
      const [target, other] = given.filter(each => each !== undefined)
      if (target === undefined || other !== undefined) {
        throw new InvalidArgumentError('specify exactly one of job ids, --tenant and --key')
      }
      return withQueue(command, async (queue, globals) => {
        let shown: readonly string[] = []
        const onProgress = (pending: readonly string[]): void => {
          for (const text of pending) if (!shown.includes(text)) printStatus(text)
          shown = pending
        }
        const { jobs, brokers, remaining } = await queue.erase(target, {
          timeoutMs,
          ignoreRetention,
          children,
          onProgress,
        })
        const confirmed = `confirmed by ${counted(brokers.length, 'broker')}`
        if (isHumanReadable(globals))
          printStatus(`erased ${counted(jobs, 'job')} in ${name}, ${confirmed}`)
        else printJson({ erased: jobs, brokers, remaining })
        for (const { message, ids = [] } of isHumanReadable(globals) ? (remaining ?? []) : []) {
          const more =
            ids.length > shownIds ? ` and ${ids.length - shownIds} more (see --json)` : ''
          const listed = ids
            .slice(0, shownIds)
            .map(id => ` ${JSON.stringify(id)}`)
            .join('')
          printStatus(`remaining: ${message}${listed && ':'}${listed}${more}`)
        }
      })
    })
}
