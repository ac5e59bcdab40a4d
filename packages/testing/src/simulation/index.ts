// @klamm/testing/simulation: deterministic simulation of programs, clients and real brokers in
// virtual time. A seed determines the faults.

export { InconclusiveError } from '../inconclusive-error.ts'
export type { FaultKind } from './faults.ts'
export type { ProgramProcess, StartProgram } from './program-machine.ts'
export { type SimulationOptions, simulate } from './simulate.ts'
export type { Simulation } from './simulation.ts'
