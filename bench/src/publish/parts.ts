// The parts of the published run. Those that the repository's README shows come first.

import type { Need } from './prerequisites.ts'

export const pageTitles = {
  'RESULTS.md': 'Results of the streams',
  'RESULTS-queues.md': 'Results of the queues',
  'RESULTS-clients.md': 'Results of the clients',
} as const

export interface Part {
  readonly name: string
  readonly page: keyof typeof pageTitles
  readonly heading: string
  /** The anchor of its method in bench/README.md. */
  readonly method: string
  /** On two cores at 2 GHz. A part fails after three times as long. */
  readonly minutes: number
  readonly needs: readonly Need[]
  /** A benchmark's name and the arguments that select its loads. */
  readonly loads: string
  /** Further arguments, for a measurement and for a smoke test. */
  readonly full: string
  readonly smoke: string
}

const cluster = {
  page: 'RESULTS.md',
  method: 'against-other-systems',
  needs: ['kafka'],
  full: '--rounds 1 --klamm-warm-up 60',
  smoke: '--quick',
} as const

const queue = { page: 'RESULTS-queues.md', method: 'job-queues', smoke: '--quick' } as const
const client = { page: 'RESULTS-clients.md', needs: ['confluent'] } as const

export const parts: readonly Part[] = [
  {
    ...cluster,
    name: 'streams',
    heading: 'Throughput and latency, with brokers in threads',
    minutes: 32,
    loads:
      'cluster --way threads --rows produce-1k,consume-1k,produce-1k-default-batches,produce-small,latency,start,idle',
    full: '--rounds 2 --klamm-warm-up 60',
  },
  {
    ...cluster,
    name: 'fsync',
    heading: 'Flushed records, with brokers in threads',
    minutes: 6,
    loads: 'cluster --way threads --rows produce-1k-fsync',
  },
  {
    ...cluster,
    name: 'fail-over',
    heading: 'Fail-over, with brokers in processes',
    minutes: 5,
    loads: 'cluster --rows kill,freeze',
    full: '--rounds 2',
  },
  {
    ...queue,
    name: 'service',
    heading: 'A service with twenty queues',
    minutes: 20,
    needs: ['replicated queues'],
    loads: 'queue --loads service --systems klamm,rabbitmq,bullmq-3,bullmq',
    full: '--rounds 3',
  },
  {
    name: 'cold-reads',
    page: 'RESULTS.md',
    heading: 'Old records, with brokers in threads',
    method: 'cold-reads',
    minutes: 6,
    needs: ['kafka', 'cc'],
    loads: 'cold-reads --systems klamm:threads,kafka --rows large,small',
    full: '--wait 15',
    smoke: '--rounds 1 --scale 0.02 --warm-up 0',
  },
  {
    ...client,
    name: 'clients',
    heading: 'Producing and consuming',
    method: 'clients',
    minutes: 5,
    loads: 'client',
    full: '--rounds 5',
    smoke: '--rounds 1 produce-1024-none consume-1024-none',
  },
  {
    ...queue,
    name: 'one-node',
    heading: 'One node',
    minutes: 3,
    needs: ['single queues'],
    loads: 'queue --loads bulk,single,20kb,200kb',
    full: '--rounds 3',
    smoke: '--rounds 1',
  },
  {
    ...client,
    name: 'rebalances',
    heading: 'Rebalances',
    method: 'rebalances',
    minutes: 3,
    loads: 'rebalances',
    full: '',
    smoke: '--quick',
  },
  {
    ...queue,
    name: 'rates',
    heading: 'Latency against rate',
    minutes: 7,
    needs: ['replicated queues'],
    loads: 'queue --loads rates --systems klamm,rabbitmq,bullmq-3,jetstream',
    full: '--rounds 1',
  },
  {
    ...queue,
    name: 'backlog',
    heading: 'A backlog',
    minutes: 6,
    needs: ['single queues'],
    loads: 'queue --loads backlog --systems klamm,bullmq,pg-boss',
    full: '',
  },
  {
    ...cluster,
    name: 'keyed',
    heading: 'Keyed JSON and groups, with brokers in processes',
    minutes: 11,
    loads: 'cluster --rows json-lz4-java,json-lz4-librdkafka,three-groups',
  },
  {
    ...cluster,
    name: 'tls',
    heading: 'TLS, with brokers in processes',
    minutes: 6,
    needs: ['kafka', 'openssl'],
    loads: 'cluster --rows json-lz4-java-tls',
  },
]

/** What follows `npm run bench --`. */
export function commandOf({ loads, full, smoke }: Part, isSmoke: boolean): string {
  return `${loads} ${isSmoke ? smoke : full}`.trim()
}
