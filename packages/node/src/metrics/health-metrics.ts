// The verdict of health as metrics. Their labels come from fixed lists, and never name a topic.

import { type HealthCode, healthCodes } from '@klamm/protocol/health-codes'
import { clusterVerdict, type NodeState, readinessFindings } from './health.ts'
import type { Sample } from './metric.ts'
import { familyText } from './text-format.ts'

export const healthMetrics = {
  klamm_health_status: "1 for the cluster's status as this process sees it, and 0 for the others.",
  klamm_health_reasons: 'The number of reasons or warnings of health with this code, if any.',
} as const

const sections = new Map(
  Object.entries(healthCodes).flatMap(([anchor, codes]) => codes.map(code => [code, anchor])),
)

/** Without a state, the verdict is that no broker responds. */
export function healthText(states: readonly NodeState[]): string {
  const verdict = clusterVerdict(states)
  const findings = [
    ...verdict.reasons,
    ...verdict.warnings.map(each => ({ ...each, severity: 'warning' })),
    ...states.flatMap(readinessFindings).map(each => ({ ...each, severity: 'unready' })),
  ]
  const statuses = ['healthy', 'degraded', 'unavailable'].map(status => ({
    labels: { status },
    value: Number(status === verdict.status),
  }))
  return text('klamm_health_status', statuses) + reasonsText(findings)
}

export function reasonsText(findings: readonly { code: HealthCode; severity: string }[]): string {
  const reasons = new Map<string, Sample>()
  for (const { code, severity } of findings) {
    // The broker of a later release may have more codes than its supervisor.
    const labels = { code, kind: severity, runbook: sections.get(code) ?? 'checking-health' }
    const key = `${code} ${severity}`
    reasons.set(key, { labels, value: (reasons.get(key)?.value ?? 0) + 1 })
  }
  return text('klamm_health_reasons', [...reasons.values()])
}

function text(name: keyof typeof healthMetrics, samples: readonly Sample[]): string {
  return familyText({ name, type: 'gauge', help: healthMetrics[name], samples })
}
