// Makes way for the broker of `startBroker`, if the process has already joined its cluster with the
// variables alone and has not used that broker.

import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { syncFile } from '@klamm/base/durable-files'
import type { BrokerSettings } from '@klamm/node/settings/broker-settings'
import { processDefaults } from './process-defaults.ts'
import { isEmptyDirectory, tryLockAsOwner } from './sharing/owner-lock.ts'

/** `next` is undefined for an instance without a disk. */
export async function replaceUnusedBroker(next: BrokerSettings | undefined): Promise<void> {
  // A failed start has been logged.
  const broker = await processDefaults().unused?.catch(() => undefined)
  if (broker?.host === undefined) return
  const { settings, wasEmpty } = broker.host
  const [from, to] = [settings.dataDirectory, next?.dataDirectory]
  // The member moves instead of leaving: instances that all leave a cluster that they have just
  // formed would then wait for it.
  const isSameCluster = JSON.stringify(settings.join) === JSON.stringify(next?.join)
  const moves = to !== undefined && to !== from && wasEmpty && isSameCluster && isEmptyDirectory(to)
  if (to === from) return await broker.closeToReplace('replace')
  await broker.closeToReplace(moves ? 'move' : 'leave')
  if (moves) moveData(from, to)
}

/** Copies, because either may be a mount point. Does nothing if another process uses one. */
function moveData(from: string, to: string): void {
  using source = tryLockAsOwner(from)
  using target = tryLockAsOwner(to)
  if (source === undefined || target === undefined || !isEmptyDirectory(to)) return
  const names = readdirSync(from).filter(
    name => !/^(\.|lost\+found$)/.test(name) && !join(to, '/').startsWith(join(from, name, '/')),
  )
  // A directory with only hidden entries counts as empty, so an interrupted copy is not used.
  const partial = mkdtempSync(join(to, '.partial-'))
  for (const name of names) cpSync(join(from, name), join(partial, name), { recursive: true })
  // The files hold votes and records that the broker has acknowledged.
  for (const path of readdirSync(partial, { recursive: true })) syncFile(join(partial, `${path}`))
  for (const name of names) renameSync(join(partial, name), join(to, name))
  rmSync(partial, { recursive: true })
  syncFile(to)
  for (const name of names) rmSync(join(from, name), { recursive: true })
}
