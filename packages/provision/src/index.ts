// @klamm/provision: creates and manages clusters from a declarative spec.

export { ProvisionedCluster } from './control.ts'
export { checkProvision, parseProvision, textOfProvision } from './spec.ts'
export type { ProvisionSpec } from './spec-schema.ts'
export type { Operation } from './state-file.ts'
export { configWarnings } from './stored-configs.ts'
export type { ProvisionStatus } from './supervisor/provisioner.ts'
export type { TopicArgument, TopicRequestName, TopicValue } from './supervisor/topic-requests.ts'
