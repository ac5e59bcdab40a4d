// @klamm/testing: a cluster for an application's tests, under vitest, Jest or node:test.

export { checkDeploy, saveDeploySample } from '../check-deploy/check-deploy.ts'
export type {
  CheckDeployOptions,
  DeployBuild,
  DeployFinding,
  DeployReport,
  DeploySampleOptions,
} from '../check-deploy/types.ts'
export {
  type CheckedHandler,
  type CheckHandlerOptions,
  checkHandler,
} from '../check-handler/check-handler.ts'
export type { ControlAccess, ControlOptions } from './control-options.ts'
export { type FixtureSpec, type TestHooks, useTestCluster } from './fixture.ts'
export type { OauthToken, OauthTokenOptions } from './oauth.ts'
export type { SeededTopic, SeededTopics } from './seed.ts'
export type { ClusterSnapshot } from './snapshots.ts'
export type { AdvanceOptions, TestClock } from './test-clock.ts'
export { startTestCluster, type TestCluster, type TestClusterSpec } from './test-cluster.ts'
export type { RecordQuery, WaitOptions } from './waits.ts'
