// The client's part of `checkDeploy`; see docs/internals/design/testing.md#checking-a-deploy.

export { deployLink, type QueueCode } from '../define/deploy-link.ts'
export { msOf } from '../queue/common/durations.ts'
export { matcherOf } from '../queue/options/replay-options.ts'
export { declarationChanges } from './declarations.ts'
export { DryRuns, type WorkerCode } from './dry-runs.ts'
export type { Forecast } from './dry-steps.ts'
export { countWork, type Entry, readWork, type StoredJob, type StoredQueue } from './stored-work.ts'
