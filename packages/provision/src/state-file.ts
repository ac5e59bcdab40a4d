// The persistent state of a provisioned cluster (provision.json): its initial size, the last spec,
// the provisioned users and ACLs, and the operation history. Passwords are stored only as
// fingerprints (salted hashes); see passwords.ts.

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { assert } from '@klamm/base'
import { type Clock, ConfigError, messageOf } from '@klamm/base/env'
import { replaceFile, systemCode } from '@klamm/base/node'
import { z } from 'zod'
import type { FullAcl } from './plan/plan-steps.ts'
import type { withoutSecrets } from './spec.ts'

const formatVersion = 1

/** The maximum number of operations in the history. The oldest ones are dropped first. */
const maxOperations = 100

const times = { startedMs: z.number().optional(), endedMs: z.number().optional() }

const stepSchema = z.object({
  /**
   * The description of the step. Steps have no ids, so users' programs recognize a step by this
   * text. Do not change the wording of existing descriptions.
   */
  what: z.string(),
  state: z.enum(['waiting', 'running', 'done', 'failed', 'interrupted']),
  ...times,
})

const operationSchema = z.object({
  id: z.number(),
  kind: z.enum(['create', 'update', 'expand', 'heal', 'cut', 'delete']),
  /** `interrupted`: the supervisor exited during the operation. */
  state: z.enum(['running', 'done', 'failed', 'interrupted']),
  /** The Klamm version that ran the operation. */
  version: z.string().optional(),
  steps: z.array(stepSchema),
  error: z.string().optional(),
  ...times,
})

const contentSchema = z.object({
  formatVersion: z.literal(formatVersion),
  /** Brokers per zone at creation; undefined if the cluster has not been created. */
  begunWith: z.number().optional(),
  /** The last applied spec, without secrets. */
  spec: z.custom<ReturnType<typeof withoutSecrets>>().optional(),
  /** Password fingerprints (salted hashes) by user name. */
  users: z.record(z.string(), z.string()),
  acls: z.array(z.custom<FullAcl>()).readonly(),
  /** When the volumes were last auto-expanded, in ms since 1970. */
  grownMs: z.number().optional(),
  /** The volume size after the last auto-expansion. */
  grownBytes: z.number().optional(),
  operations: z.array(operationSchema),
})

/** An entry in the history of changes to a provisioned cluster. */
export type Operation = z.output<typeof operationSchema>
type Content = z.output<typeof contentSchema>

const emptyStateFile = { formatVersion, users: {}, acls: [] } as const

/**
 * The state file fields that callers may update directly. The operation history is changed only
 * through dedicated methods.
 */
type StateFileFields = Omit<Content, 'formatVersion' | 'operations'>

export class StateFile {
  readonly #path: string
  readonly #clock: Clock
  readonly #version: string
  #content: Content

  private constructor(path: string, clock: Clock, version: string, content: Content) {
    this.#path = path
    this.#clock = clock
    this.#version = version
    this.#content = content
  }

  /**
   * Opens the state file. Operations that are recorded as running are marked as interrupted: they
   * cannot still be running, because only one process has the state file open at a time.
   */
  static async open(directory: string, clock: Clock, version: string): Promise<StateFile> {
    const path = join(directory, 'provision.json')
    const content = await readStateFile(directory)
    markInterrupted(content.operations)
    return new StateFile(path, clock, version, content)
  }

  get facts(): StateFileFields {
    return this.#content
  }

  /** The operation history, oldest first. */
  get operations(): readonly Operation[] {
    return this.#content.operations
  }

  async updateFields(facts: Partial<StateFileFields>): Promise<void> {
    this.#content = { ...this.#content, ...facts }
    this.#save()
  }

  async begin(kind: Operation['kind'], steps: readonly string[]): Promise<Operation> {
    const { operations } = this.#content
    const operation: Operation = {
      id: (operations.at(-1)?.id ?? 0) + 1,
      kind,
      state: 'running',
      version: this.#version,
      steps: [],
      startedMs: this.#clock.wallMs(),
    }
    operations.push(operation)
    if (operations.length > maxOperations) operations.shift()
    await this.extend(operation, steps)
    return operation
  }

  /** Runs and records a complete operation. Rejects if a step rejects. */
  async runOperation(
    kind: Operation['kind'],
    steps: readonly (readonly [what: string, work: () => Promise<void>])[],
  ): Promise<Operation> {
    const operation = await this.begin(
      kind,
      steps.map(([what]) => what),
    )
    try {
      for (const [, work] of steps) await this.step(operation, work)
      await this.end(operation)
      return operation
    } catch (error) {
      await this.end(operation, error)
      throw error
    }
  }

  /** Appends steps to a running operation. */
  async extend(operation: Operation, steps: readonly string[]): Promise<void> {
    for (const what of steps) operation.steps.push({ what, state: 'waiting' })
    this.#save()
  }

  /**
   * Runs `work` to carry out the operation's next waiting step, and records the step's state and
   * times. Rejects if `work` rejects.
   */
  async step(operation: Operation, work: () => Promise<void>): Promise<void> {
    const step = operation.steps.find(({ state }) => state === 'waiting')
    assert(step !== undefined, 'cannot run a step: the operation has no pending step left')
    step.state = 'running'
    step.startedMs = this.#clock.wallMs()
    this.#save()
    try {
      await work()
      step.state = 'done'
    } catch (error) {
      step.state = 'failed'
      throw error
    } finally {
      step.endedMs = this.#clock.wallMs()
    }
  }

  /** Marks the operation as done, or as failed if `error` is given. */
  async end(operation: Operation, error?: unknown): Promise<void> {
    operation.state = error === undefined ? 'done' : 'failed'
    operation.endedMs = this.#clock.wallMs()
    if (error !== undefined) operation.error = messageOf(error)
    this.#save()
  }

  #save(): void {
    replaceFile(this.#path, `${JSON.stringify(this.#content, undefined, 2)}\n`)
  }
}

/** Marks running operations and their running steps as interrupted. */
export function markInterrupted(operations: readonly Operation[]): void {
  for (const operation of operations) {
    if (operation.state !== 'running') continue
    operation.state = 'interrupted'
    for (const step of operation.steps) if (step.state === 'running') step.state = 'interrupted'
  }
}

/** The brokers' data directory, which is beside the state file. */
export function dataDirectoryIn(directory: string): string {
  return join(directory, 'data')
}

/** Reads the state file without changing it. Throws ConfigError if its format is not supported. */
export async function readStateFile(directory: string): Promise<Content> {
  let text: string
  try {
    text = await readFile(join(directory, 'provision.json'), 'utf8')
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw error
    return { ...emptyStateFile, operations: [] }
  }
  const parsed = contentSchema.safeParse(JSON.parse(text))
  if (parsed.success) {
    const { operations } = parsed.data
    // Once a delete operation has begun, the cluster counts as deleted, even if the operation never
    // finished. Keep only the history of operations in that case.
    return operations.at(-1)?.kind === 'delete' ? { ...emptyStateFile, operations } : parsed.data
  }
  throw new ConfigError(
    `${directory} has a provision.json in a format that this version does not support`,
  )
}
