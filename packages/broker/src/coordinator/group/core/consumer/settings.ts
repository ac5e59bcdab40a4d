// The timeouts and intervals of one consumer group: its own configs, or else the broker's.

import type { Effects } from '../effects.ts'
import type { Overridable } from './types.ts'

export interface GroupSettings {
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly assignmentIntervalMs: number
}

export function settingsOf(groupId: string, { config, context }: Effects): GroupSettings {
  const overrides = context.overridesOf(groupId)
  const { consumer } = config
  const session = effective(overrides.get('consumer.session.timeout.ms'), consumer.sessionTimeoutMs)
  const heartbeat = effective(
    overrides.get('consumer.heartbeat.interval.ms'),
    consumer.heartbeatIntervalMs,
  )
  return {
    sessionTimeoutMs: session,
    // The session timeout and the heartbeat interval are set independently, but a session must not
    // expire between two heartbeats, so an interval that is too long is shortened.
    heartbeatIntervalMs: heartbeat < session ? heartbeat : Math.ceil(session / 3),
    assignmentIntervalMs: effective(
      overrides.get('consumer.assignment.interval.ms'),
      consumer.assignmentIntervalMs,
    ),
  }
}

/**
 * The group's override, or else the broker's value. The override is clamped to the allowed range,
 * because the broker's minimum or maximum may have changed since the override was set.
 */
function effective(override: string | undefined, { value, min, max }: Overridable): number {
  return override === undefined ? value : Math.min(Math.max(Number(override), min), max)
}
