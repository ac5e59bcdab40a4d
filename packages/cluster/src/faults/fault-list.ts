// Combines the active faults of a cluster into the list that one broker applies.

import { present } from '@klamm/base'
import { apiKeys } from '@klamm/protocol'
import {
  anyApiKey,
  type LinkFault,
  type NodeFaultList,
  type NodeRule,
  noDiskFault,
  noLinkFault,
} from './fault.ts'
import type { FaultRule } from './rules.ts'

type LinkRule = Extract<FaultRule, { readonly kind: 'isolate' | 'cutLink' | 'slow' | 'drop' }>

export function faultListOf(
  brokerId: number,
  faults: readonly { readonly id: number; readonly rule: FaultRule }[],
): NodeFaultList {
  const rules: NodeRule[] = []
  const disk = { ...noDiskFault }
  let link = noLinkFault
  let isDiskFull = false
  let cpuShare = 1
  for (const { id, rule } of faults) {
    if ((rule.brokerId ?? brokerId) !== brokerId) continue
    if (isOnLinks(rule)) link = 'peerId' in rule ? link : withRule(link, rule)
    else if (rule.kind === 'fillDisk') isDiskFull = true
    else if (rule.kind === 'slowDisk') {
      disk.delayMs += rule.delayMs
      if (rule.readDelayMs) disk.readDelayMs = (disk.readDelayMs ?? 0) + rule.readDelayMs
    } else if (rule.kind === 'hangDisk') disk.isHung = true
    else if (rule.kind === 'limitCpu') cpuShare = Math.min(cpuShare, rule.share)
    else {
      const apiKey = 'api' in rule && rule.api !== undefined ? apiKeys[rule.api].key : anyApiKey
      const { times = Number.MAX_SAFE_INTEGER, share = 1 } = rule.kind === 'answer' ? rule : {}
      rules.push({ ...rule, id, apiKey, times, share })
    }
  }
  const peerLinks: Record<number, LinkFault> = {}
  for (const { rule } of faults) {
    if (!('peerId' in rule) || ![rule.brokerId, rule.peerId].includes(brokerId)) continue
    const other = present(rule.brokerId === brokerId ? rule.peerId : rule.brokerId, 'the peer')
    peerLinks[other] = withRule(peerLinks[other] ?? link, rule)
  }
  return { rules, link, peerLinks, disk, cpuShare, isDiskFull }
}

function isOnLinks(rule: FaultRule): rule is LinkRule {
  return ['isolate', 'cutLink', 'slow', 'drop'].includes(rule.kind)
}

function withRule(link: LinkFault, rule: LinkRule): LinkFault {
  if (rule.kind === 'slow') return { ...link, delayMs: link.delayMs + rule.delayMs }
  if (rule.kind === 'drop') return { ...link, lostShare: Math.max(link.lostShare, rule.share) }
  return { ...link, isCut: true }
}
