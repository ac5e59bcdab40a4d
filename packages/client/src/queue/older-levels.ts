// The only file that imports `legacy/`: all that today's queue still needs of it.

export { describeOnLeader } from './legacy/due-jobs.ts'
export { LegacyQueue } from './legacy/legacy-queue.ts'
export { TopicInspector } from './legacy/topic-inspector.ts'
export {
  earlierJobsArrived,
  importDeadLetters,
  makeStore,
  wasUpgraded,
  watchForUpgrade,
} from './legacy/upgrade.ts'
