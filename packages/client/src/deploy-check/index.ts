// The client's part of `checkDeploy`; see docs/internals/design/testing.md#checking-a-deploy.

export { levels } from '@klamm/protocol/levels'
export { deployLink, type QueueCode } from '../define/deploy-link.ts'
export { msOf } from '../queue/common/durations.ts'
export { declarationChanges } from './declarations.ts'
export { DryRuns, type Forecast, type WorkerCode } from './dry-runs.ts'
export { type Entry, readWork, type StoredJob, type StoredQueue } from './stored-work.ts'
