import { runScript, type ScriptCommand } from '@klamm/base/testing'
import type { RunningBuilds } from '@klamm/protocol/declarations'
import { test } from 'vitest'
import * as rule from './settings-rule.ts'

const empty: rule.State<string> = { sources: { declared: {}, overrides: {} }, stored: {} }

test('the rule for settings', () => {
  let state = empty
  let now = 1_000
  runScript(new URL('./scripts/settings.txt', import.meta.url), command => {
    now += 1
    const builds = command.list('running', []).map(build => [build, now] as const)
    const running = { now, builds, isComplete: command.boolean('complete') }
    if (command.name === 'start') state = empty
    const { sources, writes } = decide(command, state, running)
    const isWritten = writes.size > 0 || !rule.isSame(sources, state.sources)
    state = { sources, stored: { ...state.stored, ...Object.fromEntries(writes) } }
    const settings = Object.entries(state.stored).map(([name, value = '-']) => {
      const { source, undeclared, problem } = rule.provenanceOf(state, name, running)
      return `${name}=${value} (${[source, undeclared && 'undeclared', problem].filter(Boolean).join(', ')})`
    })
    return [isWritten ? 'written:' : 'unchanged:', ...settings].join(' ')
  })
})

function decide(
  command: ScriptCommand,
  state: rule.State<string>,
  running: RunningBuilds,
): rule.Decision<string> {
  const values = () => new Map(command.unread().map(name => [name, command.string(name)]))
  switch (command.name) {
    case 'start':
    case 'show':
    case 'write':
      return { sources: state.sources, writes: values() }
    case 'override':
      return rule.override(state, values())
    case 'clear':
      return rule.clearOverrides(state, command.list('names'))
    case 'remove':
      return rule.remove(state, command.list('names'))
    case 'open':
    case 'heartbeat': {
      const since = command.number('started')
      const worker = command.boolean('worker') ? { isOwner: true, workerSince: since } : {}
      const build = command.string('build', '') || undefined
      const by = { process: `p${since}`, since, build, ...worker }
      const settings = new Map([...values()].map(([name, value]) => [name, { value, by }]))
      const definition = by.build ? { by, names: [...settings.keys()], problems: {} } : undefined
      return rule.declare(
        state,
        { settings, definition, isOpening: command.name === 'open' },
        running,
      )
    }
    default:
      return command.unknown()
  }
}
