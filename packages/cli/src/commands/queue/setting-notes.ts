// What an operator should know about a queue's settings, with the command that ends each condition.

import type { SettingInfo } from '@klamm/client'
import { shellWord } from '@klamm/inspect/state/core/shell-word'

export function settingNotes(queue: string, settings: readonly SettingInfo[]): string[] {
  const alter = `klamm queue alter ${shellWord(queue)}`
  return settings.flatMap(({ name, source, undeclared, problem }) => [
    ...(source === 'override'
      ? [`${name} is overridden; to end that, run ${alter} --clear ${name}`]
      : []),
    ...(undeclared
      ? [
          `${name} is stored, but the newest definition does not declare it; to remove it, run ${alter} --unset ${name}`,
        ]
      : []),
    ...(problem === undefined ? [] : [`${name}: ${problem}`]),
  ])
}
