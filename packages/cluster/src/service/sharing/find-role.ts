// Makes this process the owner of a data directory's broker, or connects it to the owner.

import { ConfigError, Deadline, type Logger } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { OwnerLink } from './owner-link.ts'
import { isThisProcess, readContact, tryLockAsOwner } from './owner-lock.ts'

/** How long an owner may be impossible to find, and how long it may take to respond, in ms. */
const patienceMs = { absent: 3_000, silent: 30_000 }

/** When a process logs that it waits for a silent owner, in ms. */
const warnAfterMs = 3_000

/** The pause between attempts, in ms. */
const retryMs = 50

type Role =
  | { readonly lock: Disposable; readonly link?: undefined; readonly isThisProcess?: undefined }
  | { readonly lock?: undefined; readonly link: OwnerLink; readonly isThisProcess: boolean }

interface RoleOptions {
  readonly log: Logger
  readonly onStatus: () => void
  readonly signal: AbortSignal
  /** Whether to wait for as long as the owner is silent, as it is at a breakpoint. */
  readonly waitsForOwner: boolean
}

/** Rejects with ConfigError if the owner cannot be reached, or with `signal.reason`. */
export async function findRole(
  directory: string,
  { log, onStatus, signal, waitsForOwner }: RoleOptions,
): Promise<Role> {
  // Attempts are counted, not time, of which a busy event loop can use up any amount.
  for (let attempt = 1; ; attempt++) {
    signal.throwIfAborted()
    const lock = tryLockAsOwner(directory)
    if (lock !== undefined) return { lock }
    const contact = readContact(directory)
    using deadline = new Deadline(nodeClock, patienceMs.silent, 'the owner', signal)
    const warning = nodeClock.setTimer(warnAfterMs, () => {
      log.warn(
        `waiting for process ${contact?.pid}, which runs the broker of ${directory} and does not ` +
          'respond: if it is at a breakpoint or suspended, resume or stop it',
      )
    })
    const link = contact && (await OwnerLink.open(contact, onStatus, deadline.signal))
    warning.cancel()
    if (contact && link) return { link, isThisProcess: isThisProcess(contact) }
    signal.throwIfAborted()
    const inUse = `data directory ${directory} is in use by`
    if (deadline.signal.aborted && waitsForOwner) attempt = 0
    else if (deadline.signal.aborted)
      throw new ConfigError(`${inUse} process ${contact?.pid}, which does not respond`)
    if (attempt * retryMs >= patienceMs.absent) {
      throw new ConfigError(
        `${inUse} another process, which cannot be reached: only processes of the same user, ` +
          'host and container share a broker. To share jobs between containers, give all the ' +
          'same KLAMM_BROKER_JOIN and KLAMM_BROKER_PEERS_SECRET, and this one no data directory. ' +
          'A directory of its own without KLAMM_BROKER_JOIN is a second cluster, with other jobs',
      )
    }
    await nodeClock.sleep(retryMs, signal)
  }
}
