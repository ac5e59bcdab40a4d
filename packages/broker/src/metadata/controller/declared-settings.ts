// The controller's part in the rule for a queue's settings: it lets one of several concurrent
// changes through, and keeps overrides from clients that write the configs directly.

import { declaredConfig, parseSettingsHead } from '@klamm/protocol/declarations'
import { refused } from './state.ts'
import type { ItemResult } from './types.ts'

type Values = ReadonlyMap<string, string>

export function problemWithRevision(before: Values, values: Values): ItemResult | undefined {
  const [old, text] = [before.get(declaredConfig), values.get(declaredConfig)]
  if (text === undefined || text === old) return undefined
  const [stored, next] = [parseSettingsHead(old), parseSettingsHead(text)]
  if (next === undefined) {
    return refused(
      'INVALID_CONFIG',
      `${declaredConfig} is written by Klamm's client; use klamm queue alter`,
    )
  }
  if (stored === undefined || next.revision === stored.revision + 1) return undefined
  const message = `${declaredConfig} must have revision ${stored.revision + 1}, got ${next.revision}`
  return refused('INVALID_UPDATE_VERSION', message)
}

/** The request still succeeds: a tool that writes back all configs could otherwise change none. */
export function withOverrides(before: Values, values: Values): Values {
  const text = before.get(declaredConfig)
  if (text === undefined || values.get(declaredConfig) !== text) return values
  const kept = new Map(values)
  for (const name of parseSettingsHead(text)?.overridden ?? []) {
    const value = before.get(name)
    if (value !== undefined) kept.set(name, value)
  }
  return kept
}
