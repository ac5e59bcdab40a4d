// Validates topic names, and detects different topic names that would map to the same metric name.

/** The audit log topic, used when ACLs are enforced. */
export const auditTopic = '__audit_log'

/** The log of the group coordinator. */
export const offsetsTopic = '__consumer_offsets'

/** The log of the transaction coordinator. */
export const transactionsTopic = '__transaction_state'

/** The log of the share coordinator. */
export const shareStateTopic = '__share_group_state'

/** The log of a schema registry, the built-in one or another. It is not an internal topic. */
export const schemasTopic = '_schemas'

/** Internal topics, which clients can only read. */
const internalTopics = new Set([offsetsTopic, transactionsTopic, shareStateTopic, auditTopic])

const maxTopicNameLength = 249

/** Returns an error message for the client if the name is invalid, otherwise undefined. */
export function problemWithTopicName(name: string): string | undefined {
  if (name === '') return 'Topic name is invalid: the empty string is not allowed'
  if (name === '.' || name === '..') return `Topic name is invalid: '${name}' is not allowed`
  if (name.length > maxTopicNameLength) {
    const limit = `more than ${maxTopicNameLength} characters`
    return `Topic name is invalid: the length of '${name}' is ${limit}`
  }
  if (!/^[a-zA-Z0-9._-]+$/.test(name)) {
    const allowed = "ASCII alphanumerics, '.', '_' and '-'"
    return `Topic name is invalid: '${name}' contains characters other than ${allowed}`
  }
  return undefined
}

export function isInternalTopic(name: string): boolean {
  return internalTopics.has(name)
}

/** Names that differ only in '.' and '_' collide, because metric names do not distinguish them. */
export function canCollide(name: string): boolean {
  return name.includes('.') || name.includes('_')
}

/** Returns a key that is the same for topic names that collide. */
export function collisionKey(name: string): string {
  return name.replaceAll('.', '_')
}
