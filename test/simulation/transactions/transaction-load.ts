// The transactional clients of one run, and their topics: `ledger` has the cleanup policy of the
// seed, and `requests` retains all records, because the copier reads it and writes `copies`.

import type { Admin } from '@klamm/client'
import type { Checkers } from '../checkers/checkers.ts'
import type { Ghost } from '../checkers/ghost.ts'
import type { ClientMachine, ClientProcess, Program } from '../clients/machine.ts'
import type { RawClientOptions } from '../raw/raw-client.ts'
import type { CleanupOptions } from '../workload/swarm.ts'
import { CommittedReader } from './committed-reader.ts'
import { Copying } from './copying.ts'
import { RawTransactor, SharedId } from './raw-transactor.ts'
import { Transacting } from './transacting.ts'
import { type TransactionOptions, transactionMachines } from './transaction-options.ts'
import type { Place } from './transaction-requests.ts'

export interface TransactionLoadOptions extends TransactionOptions {
  readonly cleanup: CleanupOptions
  readonly ghost: Ghost
  readonly checkers: Checkers
  readonly raw: (name: string) => RawClientOptions
  readonly machine: (name: string, open: (process: ClientProcess) => Program) => ClientMachine
}

export interface TransactionLoad {
  /** Clients that are stopped together with the other writers of the run. */
  readonly writers: readonly (ClientMachine | RawTransactor | CommittedReader)[]
  /** The copiers, which run until `isCopied()` returns true. */
  readonly copiers: readonly ClientMachine[]
  isCopied(): boolean
}

export async function prepareTransactions(
  admin: Admin,
  options: TransactionLoadOptions,
): Promise<TransactionLoad> {
  const { cleanup, ghost, checkers, raw, machine, timeoutMs, meanPauseMs } = options
  const create = async (topic: string, numPartitions: number, configs = {}): Promise<Place[]> => {
    const topics = [{ topic, numPartitions, replicationFactor: 3, configs }]
    const [{ topicId = '' } = {}] = await admin.createTopics({ topics })
    const mayDelete = topic === 'ledger' && cleanup.isCompacted
    return Array.from({ length: numPartitions }, (_, partition) => ({
      topic,
      topicId,
      partition,
      mayDelete,
    }))
  }
  const ledger = await create('ledger', 1, cleanup.topicConfigs)
  const requests = await create('requests', 2)
  const places = [...ledger, ...ledger, ...requests]
  const names = transactionMachines(options)
  const [output] = names.copiers.length === 0 ? [] : await create('copies', 1)
  const ids = new Map(options.rawProducers.map(({ id }) => [id, new SharedId()]))
  const common = { ghost, places, timeoutMs, meanPauseMs }
  const rawProducers = options.rawProducers.map(({ id, version }, i) => {
    const name = `transactor-${i + 1}`
    const shared = ids.get(id) as SharedId
    return new RawTransactor({
      ...raw(name),
      ...common,
      name,
      transactionalId: id,
      version,
      shared,
    })
  })
  for (const producer of rawProducers) await producer.prepare()
  const deletable = cleanup.hasDeleter ? ledger : []
  const reader = new CommittedReader({
    ...raw('committed-reader'),
    places,
    deletable,
    ghost,
    checkers,
  })
  const clients = names.clients.map(name =>
    machine(name, process => new Transacting(process, common)),
  )
  const writers = [...rawProducers, reader, ...clients]
  if (output === undefined) return { writers, copiers: [], isCopied: () => true }
  const copying = { ghost, groupId: 'copiers', input: 'requests', output, timeoutMs }
  return {
    writers,
    copiers: names.copiers.map(name => machine(name, process => new Copying(process, copying))),
    isCopied: () => {
      const inputs = requests.flatMap(({ topicId, partition }) =>
        checkers.committedValues(topicId, partition),
      )
      return inputs.every(value => ghost.transactions.isCopied(value))
    },
  }
}
