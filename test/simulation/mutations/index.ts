// All known bugs that the simulation must detect.

import { accessMutations } from './access.ts'
import { autopilotMutations } from './autopilot.ts'
import { backupMutations } from './backup.ts'
import { bufferMutations } from './buffers.ts'
import { buildMutations } from './builds.ts'
import { bullmqMutations } from './bullmq.ts'
import { cleanupMutations } from './cleanup.ts'
import { clientMutations } from './clients.ts'
import { clockMutations } from './clocks.ts'
import { consensusMutations } from './consensus.ts'
import { consumerGroupMutations } from './consumer-groups.ts'
import { copyMutations } from './copies.ts'
import { crashingJobMutations } from './crashing-jobs.ts'
import { deathMutations } from './deaths.ts'
import { definitionMutations } from './definitions.ts'
import { diskMutations } from './disks.ts'
import { erasureMutations } from './erasure.ts'
import { exactStepMutations } from './exact-steps.ts'
import { groupMutations } from './groups.ts'
import { handlerFailureMutations } from './handler-failures.ts'
import { iamMutations } from './iam.ts'
import { inSyncMutations } from './in-sync.ts'
import { injectionMutations } from './injection.ts'
import { javascriptMutations } from './javascript.ts'
import { jobAdmissionMutations } from './job-admission.ts'
import { jobCompletionMutations } from './job-completions.ts'
import { jobReclaimingMutations } from './job-reclaiming.ts'
import { jobRecordMutations } from './job-records.ts'
import { jobStatisticsMutations } from './job-statistics.ts'
import { jobStoreMutations } from './job-stores.ts'
import { jobVersionMutations } from './job-versions.ts'
import { jobWaitMutations } from './job-waits.ts'
import { joiningMutations } from './joining.ts'
import { kafkaClientMutations } from './kafka-clients.ts'
import { keepingMutations } from './keeping.ts'
import { keyStateMutations } from './key-state.ts'
import { metadataMutations } from './metadata.ts'
import type { Mutation } from './mutation.ts'
import { producerMutations } from './producers.ts'
import { programMutations } from './programs.ts'
import { queueMutations } from './queues.ts'
import { readMutations } from './reads.ts'
import { rebalanceMutations } from './rebalances.ts'
import { recoveryMutations } from './recovery.ts'
import { registryMutations } from './registry.ts'
import { replicationMutations } from './replication.ts'
import { sagaMutations } from './sagas.ts'
import { scheduledJobMutations } from './scheduled-jobs.ts'
import { shareGroupMutations } from './share-groups.ts'
import { slowBrokerMutations } from './slow-brokers.ts'
import { snapshotMutations } from './snapshots.ts'
import { stepMutations } from './steps.ts'
import { storageMutations } from './storage.ts'
import { subscriptionMutations } from './subscriptions.ts'
import { transactionMutations } from './transactions.ts'
import { warningMutations } from './warnings.ts'
import { workerMutations } from './workers.ts'
import { workflowMutations } from './workflows.ts'

export const mutations: readonly Mutation[] = [
  ...replicationMutations,
  ...inSyncMutations,
  ...autopilotMutations,
  ...producerMutations,
  ...storageMutations,
  ...diskMutations,
  ...consensusMutations,
  ...metadataMutations,
  ...clockMutations,
  ...slowBrokerMutations,
  ...recoveryMutations,
  ...joiningMutations,
  ...copyMutations,
  ...cleanupMutations,
  ...groupMutations,
  ...consumerGroupMutations,
  ...transactionMutations,
  ...shareGroupMutations,
  ...queueMutations,
  ...jobStoreMutations,
  ...jobReclaimingMutations,
  ...jobRecordMutations,
  ...jobCompletionMutations,
  ...jobVersionMutations,
  ...kafkaClientMutations,
  ...jobAdmissionMutations,
  ...definitionMutations,
  ...subscriptionMutations,
  ...keepingMutations,
  ...jobStatisticsMutations,
  ...jobWaitMutations,
  ...crashingJobMutations,
  ...scheduledJobMutations,
  ...erasureMutations,
  ...keyStateMutations,
  ...workerMutations,
  ...deathMutations,
  ...sagaMutations,
  ...exactStepMutations,
  ...workflowMutations,
  ...stepMutations,
  ...bullmqMutations,
  ...backupMutations,
  ...snapshotMutations,
  ...registryMutations,
  ...clientMutations,
  ...handlerFailureMutations,
  ...rebalanceMutations,
  ...accessMutations,
  ...iamMutations,
  ...injectionMutations,
  ...javascriptMutations,
  ...programMutations,
  ...buildMutations,
  ...warningMutations,
  ...readMutations,
  ...bufferMutations,
]
