// Offers the default cluster to the worker threads that start from now on. A thread has its own
// globals, so it knows neither the options of `startBroker` nor a test cluster. It must not run the
// broker either, because a job's thread may be terminated at any time.

import {
  BroadcastChannel,
  getEnvironmentData,
  isMainThread,
  setEnvironmentData,
  threadId,
} from 'node:worker_threads'
import type { Kafka } from '@klamm/client'
import type { Relay, RelayContact } from './relay.ts'

/** What a thread inherits. */
interface Offer {
  readonly channelName: string
  /** The parent's `clusterVariables`. */
  readonly variables: string
}

export interface OfferedCluster {
  readonly client: Kafka
  /** Of the broker that ends with this process, or -1. */
  readonly id: number
  readonly clusterId: string
}

/** A thread sends `request`. All threads that are waiting get the response. */
export type OfferMessage =
  | { readonly kind: 'request' }
  | { readonly kind: 'failed'; readonly problem: string }
  | ({ readonly kind: 'contact' } & RelayContact)

const key = 'klamm.default-cluster'
const ownName = `${key}.${threadId}`

/** Returns the function that ends the offer. Nothing listens until a thread uses a queue. */
export function offerToThreads(find: () => Promise<OfferedCluster>): () => void {
  const inherited = getEnvironmentData(key)
  const channel = new BroadcastChannel(ownName)
  let relay: Promise<Relay> | undefined
  let isOpen = true
  channel.onmessage = async event => {
    if ((event as { data: OfferMessage }).data.kind !== 'request') return
    relay ??= import('./relay.ts').then(({ openRelay }) => openRelay(find))
    const response: OfferMessage = await relay
      .then(async ({ contact }) => ({ kind: 'contact' as const, ...(await contact()) }))
      .catch((error: Error) => ({ kind: 'failed', problem: error.message }))
    if (isOpen) channel.postMessage(response)
  }
  channel.unref()
  setEnvironmentData(key, { channelName: ownName, variables: clusterVariables() } satisfies Offer)
  return () => {
    isOpen = false
    setEnvironmentData(key, inherited)
    channel.close()
    relay?.then(({ close }) => close()).catch(() => {})
  }
}

/** Read before this thread makes an offer of its own. */
const parentOffer = isMainThread ? undefined : (getEnvironmentData(key) as Offer | undefined)

/** Undefined if the parent had no cluster, or has given this thread the variables of another. */
export function parentChannelName(): string | undefined {
  const { channelName, variables } = parentOffer ?? {}
  return channelName !== ownName && variables === clusterVariables() ? channelName : undefined
}

function clusterVariables(): string {
  return ['JOIN', 'DATA_DIRECTORY', 'DATA'].map(name => process.env[`KLAMM_BROKER_${name}`]).join()
}
