// `klamm queue release`: promotes the jobs that are held after a crash, and no other delayed job.

import { type Command, InvalidArgumentError } from 'commander'
import { counted, isHumanReadable, printJson, printStatus } from '../../output.ts'
import { QueueCommand } from './open-queue.ts'

export function releaseCommand(): Command {
  return new QueueCommand('release')
    .description('run the jobs that are held after a crash, although one may kill another instance')
    .opened(async ({ queue, globals }) => {
      // A job that is held again has killed another instance, and is not released twice.
      const tried = new Set<string>()
      const released: string[] = []
      for (;;) {
        const { heldAfterCrash = [], bullmq } = await queue.getSummary()
        const ids = heldAfterCrash.map(({ id }) => id).filter(id => !tried.has(id))
        if (ids.length === 0) break
        if (bullmq !== undefined) {
          throw new InvalidArgumentError(
            `${queue.name} is a BullMQ queue; to release its jobs, shorten the hold: ` +
              "klamm config set broker '' klamm.interrupted.job.hold.ms=1000",
          )
        }
        for (const id of ids) {
          tried.add(id)
          if (await queue.promote(id)) released.push(id)
        }
      }
      if (!isHumanReadable(globals)) printJson({ released })
      else printStatus(`released ${counted(released.length, 'job')} in ${queue.name}`)
    })
}
