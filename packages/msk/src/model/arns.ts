// Amazon Resource Names (ARNs). Every resource belongs to the same fictitious AWS account.

import type { Random } from '@klamm/base'

export const account = '123456789012'

export function newArn(
  kind: 'cluster' | 'configuration',
  region: string,
  name: string,
  random: Random,
): string {
  return `arn:aws:kafka:${region}:${account}:${kind}/${name}/${newUuid(random)}`
}

/** The ARN of a resource that belongs to a cluster. It includes the cluster's name and UUID. */
export function clusterResourceArn(
  kind: 'cluster-operation' | 'broker' | 'topic',
  clusterArn: string,
  id: string | number,
): string {
  return `${clusterArn.replace(':cluster/', `:${kind}/`)}/${id}`
}

export function regionOf(arn: string): string {
  return arn.split(':')[3] ?? ''
}

/** A version 4 UUID in its usual text form. */
export function newUuid(random: Random): string {
  const digit = (): string => random.below(16).toString(16)
  return 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', digit)
}
