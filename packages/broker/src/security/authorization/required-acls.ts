// Defines the permissions that a request requires, either as a whole or for each of its items (such
// as topics or groups).

import { type ErrorName, zeroUuid } from '@klamm/protocol'
import { groupDefinitions } from '../../config/definitions.ts'
import { configResourceTypes } from '../../metadata/config-codes.ts'
import {
  type AclOperation,
  type AclResourceType,
  auditTopic,
  clusterResource,
} from '../../metadata/index.ts'
import type { Access } from './access.ts'

/**
 * The inputs to a permission check: the client's permissions, and the API version, which determines
 * which request fields name a resource.
 */
export interface AclContext {
  readonly access: Access
  readonly apiVersion: number
}

export interface RequiredAcl<T, Request = unknown> {
  /** Describes the required ACLs, each as an operation and a resource type: `Read Topic`. */
  readonly text: string
  /**
   * Returns the authorization error for one item of a request, or undefined if it is allowed.
   */
  authorizationError(item: T, context: AclContext, request: Request): ErrorName | undefined
}

const authorizationErrors: Readonly<Record<AclResourceType, ErrorName>> = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  transactionalId: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  delegationToken: 'DELEGATION_TOKEN_AUTHORIZATION_FAILED',
  user: 'CLUSTER_AUTHORIZATION_FAILED',
}

/**
 * Requires `operation` on the resource named by `nameOf`. The check is skipped if `nameOf` returns
 * undefined.
 */
export function requireAcl<T, Request = unknown>(
  operation: AclOperation,
  type: AclResourceType,
  nameOf: (item: T, context: AclContext, request: Request) => string | undefined,
): RequiredAcl<T, Request> {
  return {
    text: textOf(operation, type),
    authorizationError(item, context, request) {
      const name = nameOf(item, context, request)
      if (name === undefined || context.access.may(operation, type, name)) return undefined
      return authorizationErrors[type]
    },
  }
}

export function cluster(operation: AclOperation): RequiredAcl<unknown> {
  return requireAcl(operation, 'cluster', () => clusterResource)
}

/** The permission to manage ACLs. */
const manageAcls = cluster('alter')

interface RequestedTopic {
  readonly name?: string | null
  /** Some APIs use this field for the topic name. */
  readonly topic?: string
  readonly topicName?: string
  readonly topicId?: string
}

/**
 * Requires `operation` on a topic that is given by name or by id. An unknown topic id passes this
 * check, and the request handler then reports the unknown id.
 */
export function topic(operation: AclOperation): RequiredAcl<string | RequestedTopic> {
  return requireAcl(operation, 'topic', nameOf)
}

function nameOf(item: string | RequestedTopic, { access }: AclContext): string | undefined {
  if (typeof item === 'string') return item
  const { name, topicName = '', topic = topicName, topicId = zeroUuid } = item
  return topicId === zeroUuid ? (name ?? topic) : access.topicName(topicId)
}

/**
 * Extends a topic permission check to protect the audit topic. A client that modifies the audit
 * topic also needs the Alter permission on the cluster, so that users cannot erase their trail.
 */
export function withAuditTopicCheck(
  changing: RequiredAcl<string | RequestedTopic>,
): RequiredAcl<string | RequestedTopic> {
  return {
    text: changing.text,
    authorizationError(item, context, request) {
      const refusal = changing.authorizationError(item, context, request)
      if (refusal !== undefined || nameOf(item, context) !== auditTopic) return refusal
      return manageAcls.authorizationError(item, context, request)
    },
  }
}

export function group(operation: AclOperation): RequiredAcl<string | { readonly groupId: string }> {
  return requireAcl(operation, 'group', item => (typeof item === 'string' ? item : item.groupId))
}

const readGroup = group('read')
const describeTopic = topic('describe')

/**
 * Requires Read on the group and Describe on the subscribed topics. Without the topic check, a
 * group member could learn the ids and partition counts of any topic.
 */
export const subscription: RequiredAcl<{
  readonly groupId: string
  readonly subscribedTopicNames: readonly string[] | null
}> = {
  text: `${readGroup.text}; ${describeTopic.text}`,
  authorizationError(item, context, request) {
    let refusal = readGroup.authorizationError(item, context, request)
    for (const name of item.subscribedTopicNames ?? []) {
      refusal ??= describeTopic.authorizationError(name, context, request)
    }
    return refusal
  },
}

export const transactionalOffsets: RequiredAcl<{
  readonly transactionalId: string
  readonly groupId: string
}> = {
  text: `Write TransactionalId; ${readGroup.text}`,
  authorizationError(item, context, request) {
    const mayWrite = context.access.may('write', 'transactionalId', item.transactionalId)
    return mayWrite
      ? readGroup.authorizationError(item, context, request)
      : authorizationErrors.transactionalId
  },
}

/**
 * Access to topic and group configs is checked on the topic or group; access to all other configs
 * is checked on the cluster.
 */
export function configs(
  operation: AclOperation,
): RequiredAcl<{ readonly resourceType: number; readonly resourceName: string }> {
  const ofTopic = topic(operation)
  const ofGroup = group(operation)
  const others = cluster(operation)
  return {
    text: `${ofTopic.text}, ${ofGroup.text} or ${others.text}`,
    authorizationError({ resourceType, resourceName }, context, request) {
      const type = configResourceTypes.get(resourceType)
      const { authorizationError } =
        type === 'topic' ? ofTopic : type === 'group' ? ofGroup : others
      return authorizationError(resourceName, context, request)
    },
  }
}

/** Configs that control access. A user who can change them can grant access to anyone. */
const accessConfigs: ReadonlySet<string> = new Set([
  'allow.everyone.if.no.acl.found',
  'allowed.connections',
  'authorizer.class.name',
  'super.users',
])

interface AlteredResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly { readonly name: string }[]
}

/**
 * Requires the AlterConfigs permission. A client also needs the Alter permission on the cluster to
 * change a broker config that controls access, such as `super.users`.
 *
 * Pass `some` if the request changes only the configs that it lists. Pass `all` if the request also
 * resets all other configs to their defaults.
 */
export function alteredConfigs(which: 'some' | 'all'): RequiredAcl<AlteredResource> {
  const altering = configs('alterConfigs')
  const ofTopic = withAuditTopicCheck(topic('alterConfigs'))
  return {
    text: altering.text,
    authorizationError(item, context, request) {
      const { resourceType, resourceName, configs } = item
      const type = configResourceTypes.get(resourceType)
      if (type === 'topic') return ofTopic.authorizationError(resourceName, context, request)
      const refusal = altering.authorizationError(item, context, request)
      if (refusal !== undefined || type !== 'broker') return refusal
      const decides = which === 'all' || configs.some(({ name }) => accessConfigs.has(name))
      return decides ? manageAcls.authorizationError(item, context, request) : undefined
    },
  }
}

interface ConfiguredResource {
  readonly name?: string
  readonly resourceName?: string
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
}

const readTopic = topic('read')
const writeTopic = topic('write')

/**
 * Adds topic permissions to the check that a request to change configs must pass. Some configs make
 * brokers write to a topic, such as a dead letter topic. A client that sets such a config needs the
 * Write permission on that topic.
 *
 * Setting `klamm.schedule.target` on topic A makes brokers move records from A to another topic. So
 * the client also needs the Read permission on A.
 */
export function withWrittenTopics<T>(
  configuring: RequiredAcl<T>,
): RequiredAcl<T & ConfiguredResource> {
  return {
    text: `${configuring.text}; ${writeTopic.text} for any topic named in a config`,
    authorizationError(item, context, request) {
      let refusal = configuring.authorizationError(item, context, request)
      for (const { name, value } of item.configs) {
        const target = value?.trim()
        if (!target) continue
        if (name === 'klamm.schedule.target') {
          refusal ??= readTopic.authorizationError(
            item.resourceName ?? item.name ?? '',
            context,
            request,
          )
          for (const each of [target, `${target}.high`, `${target}.low`]) {
            refusal ??= writeTopic.authorizationError(each, context, request)
          }
        } else if (groupDefinitions.get(name)?.isWrittenTopic) {
          refusal ??= writeTopic.authorizationError(target, context, request)
        }
      }
      return refusal
    },
  }
}

const transactionalKey = 1
const shareKey = 2

/**
 * Authorizes a coordinator lookup. The client needs Describe on the group or transactional id. A
 * share coordinator lookup needs ClusterAction instead, because only brokers send such a lookup.
 */
export function coordinator<T>(
  keyOf: (item: T, context: AclContext) => string | undefined,
): RequiredAcl<T, { readonly keyType: number }> {
  const ofGroup = requireAcl<T>('describe', 'group', keyOf)
  const ofTransaction = requireAcl<T>('describe', 'transactionalId', keyOf)
  const ofShare = requireAcl<T>('clusterAction', 'cluster', (item, context) =>
    keyOf(item, context) === undefined ? undefined : clusterResource,
  )
  return {
    text: `${ofGroup.text}, ${ofTransaction.text} or ${ofShare.text}`,
    authorizationError(item, context, request) {
      if (request.keyType === shareKey) return ofShare.authorizationError(item, context, request)
      const { authorizationError } = request.keyType === transactionalKey ? ofTransaction : ofGroup
      return authorizationError(item, context, request)
    },
  }
}

/** Write access to any topic implies idempotent write (KIP-679). */
export const producerId: RequiredAcl<{ readonly transactionalId: string | null }> = {
  text:
    'the Write TransactionalId ACL for a transactional producer; for any other producer, ' +
    'the IdempotentWrite Cluster ACL or a Write ACL on any topic',
  authorizationError({ transactionalId }, { access }) {
    if (transactionalId !== null) {
      const isAllowed = access.may('write', 'transactionalId', transactionalId)
      return isAllowed ? undefined : authorizationErrors.transactionalId
    }
    const isAllowed =
      access.may('idempotentWrite', 'cluster', clusterResource) || access.mayAny('write', 'topic')
    return isAllowed ? undefined : authorizationErrors.cluster
  },
}

export function transactionalId(
  operation: AclOperation,
): RequiredAcl<string | { readonly transactionalId: string }> {
  return requireAcl(operation, 'transactionalId', item =>
    typeof item === 'string' ? item : item.transactionalId,
  )
}

/** From v4 on, AddPartitionsToTxn is sent by brokers (KIP-890). */
export const addsPartitions: RequiredAcl<{ readonly v3AndBelowTransactionalId: string }> = {
  text: 'the Write TransactionalId ACL (up to v3) or the ClusterAction Cluster ACL (from v4)',
  authorizationError({ v3AndBelowTransactionalId }, context, request) {
    const { authorizationError } =
      context.apiVersion >= 4 ? cluster('clusterAction') : transactionalId('write')
    return authorizationError(v3AndBelowTransactionalId, context, request)
  },
}

/** Requires either permission. If both are denied, the error of the second is reported. */
export function either<T>(first: RequiredAcl<T>, second: RequiredAcl<T>): RequiredAcl<T> {
  return {
    text: `${first.text} or ${second.text}`,
    authorizationError(item, context, request) {
      if (first.authorizationError(item, context, request) === undefined) return undefined
      return second.authorizationError(item, context, request)
    },
  }
}

/**
 * Formats a permission in Kafka's terms: `describeConfigs` and `topic` become `DescribeConfigs
 * Topic`.
 */
function textOf(operation: AclOperation, type: AclResourceType): string {
  return [operation, type].map(word => word[0]?.toUpperCase() + word.slice(1)).join(' ')
}
