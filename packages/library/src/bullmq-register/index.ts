// `klamm/bullmq/register`: a preload that puts every installed copy of BullMQ on the default broker
// (docs/internals/design/job-store.md#bullmq).

import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import { isMainThread } from 'node:worker_threads'
import { isSupported, lazyFactory } from '@klamm/client/internal/bullmq'
import { defaultClient } from '@klamm/cluster/internal/service/default-client'
import { warnUnlessJoined } from '@klamm/cluster/internal/service/join-warning'
import {
  declareForProcess,
  processDefaults,
} from '@klamm/cluster/internal/service/process-defaults'
import { installedCopies } from './installed-copies.ts'
import { offerToSandboxes, sandboxOptions } from './sandboxes.ts'

const load = createRequire(import.meta.url)
const isSandbox = !isMainThread || Boolean(process.env.KLAMM_PARENT_RELAY)
let hasWorker = false

const backendOf = lazyFactory(async () => {
  const client = await defaultClient()
  if (hasWorker && !process.env.KLAMM_PARENT_RELAY) await offerToSandboxes()
  return client
})

const factory: typeof backendOf = (name, options, needs) => {
  // These options are the worker's own copy, from which it is about to start its sandboxes.
  if (needs?.withBlockingConnection) {
    hasWorker = true
    Object.assign(options, sandboxOptions(options, import.meta.filename))
  }
  return backendOf(name, options, needs)
}

function warn(message: string): void {
  if (!isSandbox) process.emitWarning(`klamm/bullmq/register: ${message}`)
}

const copies = installedCopies([process.cwd(), process.argv[1], dirname(import.meta.filename)])
for (const { directory, version } of copies) {
  if (isSupported(version)) load(directory).setDefaultBackendFactory(factory)
  else warn(`BullMQ ${version} in ${directory} keeps using Redis; Klamm needs 6.2 or a later 6.x`)
}
if (copies.length > 0) {
  // A BullMQ application closes its own workers, which can take as long as their jobs do.
  declareForProcess({ handleSignals: processDefaults().declared?.handleSignals ?? false })
  if (!isSandbox) warnUnlessJoined()
} else if (`${process.execArgv} ${process.env.NODE_OPTIONS}`.includes('bullmq/register')) {
  // A program that merely imports all of Klamm's entry points must stay silent.
  warn('no node_modules has BullMQ. A bundled copy keeps using Redis, unless it gets klammBackend')
}
