// Gives BullMQ's sandboxed processors the preload, and their parent's cluster. They do not know the
// options of `startBroker`, and must not run a broker, because BullMQ kills them at any time.

import type { ForkOptions } from 'node:child_process'
import type { WorkerOptions } from 'node:worker_threads'
import { clusterForThreads } from '@klamm/cluster/internal/service/process-defaults'
import type { Relay } from '@klamm/cluster/internal/service/threads/relay'

interface SandboxOptions {
  readonly workerForkOptions?: ForkOptions
  readonly workerThreadsOptions?: WorkerOptions
}

let relay: Promise<Relay> | undefined
/** A sandbox passes its parent's on. */
let contact = process.env.KLAMM_PARENT_RELAY

/** The relay does not keep the process running. Threads have their own way to their parent. */
export async function offerToSandboxes(): Promise<void> {
  const { openRelay } = await import('@klamm/cluster/internal/service/threads/relay')
  relay ??= openRelay(clusterForThreads)
  contact = JSON.stringify(await (await relay).contact())
}

export function sandboxOptions(given: object, preload: string): SandboxOptions {
  const { workerForkOptions: fork, workerThreadsOptions: thread } = given as SandboxOptions
  const flags = thread?.execArgv ?? process.execArgv.filter(each => !each.startsWith('--inspect'))
  return {
    workerThreadsOptions: { ...thread, execArgv: [...flags, '--require', preload] },
    workerForkOptions: {
      ...fork,
      // BullMQ reads it when it has a job for a new process, so the cluster has been found.
      get env() {
        const env = fork?.env ?? process.env
        const options = `${env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(preload)}`
        return { ...env, NODE_OPTIONS: options, KLAMM_PARENT_RELAY: contact }
      },
    },
  }
}
