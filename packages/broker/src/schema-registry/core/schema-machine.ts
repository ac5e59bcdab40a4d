// Puts the schema table on the coordinator runtime. Requests are decided before they get here,
// because some need a worker thread: see `SchemaCoordinator`.

import { answer, type Outcome, type ReplyTo } from '../../coordinator/runtime/core/outcome.ts'
import type { Machine } from '../../coordinator/runtime/core/shard.ts'
import { SchemaTable } from './schema-table.ts'
import type { RegistryRecord } from './types.ts'

/** Appends the records, and replies when they and all earlier ones are committed. */
export interface Commit {
  readonly records: readonly RegistryRecord[]
  readonly replyTo: ReplyTo<void>
}

type Result = Outcome<Commit, RegistryRecord, never>

const nothing: Result = {
  records: [],
  changes: [],
  answers: [],
  timers: [],
  waitsForAppended: true,
}

export class SchemaMachine implements Machine<Commit, RegistryRecord, never> {
  readonly table = new SchemaTable()

  decide({ records, replyTo }: Commit): Result {
    return { ...nothing, records, answers: [answer(replyTo, undefined)] }
  }

  replay(record: RegistryRecord): void {
    this.table.replay(record)
  }

  committed(): Result {
    return nothing
  }

  loaded(): Result {
    return nothing
  }

  apply(): void {}
}
