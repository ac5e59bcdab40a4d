// Describes the machine on which a benchmark runs.

import { availableParallelism, cpus, release, totalmem, type } from 'node:os'

export interface Machine {
  readonly cpu: string
  /** The cores that this process may use. */
  readonly cores: number
  readonly memoryGB: number
  readonly os: string
  readonly node: string
}

export function currentMachine(): Machine {
  return {
    cpu: cpus()[0]?.model.trim() ?? 'unknown',
    cores: availableParallelism(),
    memoryGB: Math.round(totalmem() / 1e9),
    os: `${type()} ${release()}`,
    node: process.versions.node,
  }
}

/** Without the version of Node. */
export function machineText({ cores, cpu, memoryGB, os }: Machine): string {
  return `${cores} × ${cpu}, ${memoryGB} GB, ${os}`
}
