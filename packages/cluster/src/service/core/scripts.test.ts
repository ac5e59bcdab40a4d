// Runs the scenarios in scripts/. A command is an event with its fields, and the output has the
// effects, and then the role and the phase. `new` creates a process, with `as=owner` or
// `as=follower` one that has started, and `wait` fires the timers until a time.

import { readdirSync } from 'node:fs'
import { runScript, type ScriptCommand } from '@klamm/base/testing'
import { test } from 'vitest'
import type { Event, Step, TimerName } from './events.ts'
import { Lifecycle } from './lifecycle.ts'

class Scripted {
  readonly #machine: Lifecycle
  readonly #timers = new Map<TimerName, number>()
  readonly #lines: string[] = []
  #nowMs = 0

  constructor(command: ScriptCommand) {
    const role = command.string('as', '')
    this.#machine = new Lifecycle({
      isDevelopment: command.boolean('development'),
      processStartMs: 0,
    })
    this.#send({ kind: 'start' })
    if (role === '') return
    if (role === 'owner') for (const kind of ['locked', 'launched'] as const) this.#send({ kind })
    else this.#send({ kind: 'linked', pid: 1, status: { phase: 'ready' } })
    const plan = {
      timeoutMs: 25_000,
      drainDelayMs: command.number('drainDelayMs', 0),
      leave: false,
      steps: command.list('steps', []) as Step[],
      expectsSignal: true,
    }
    this.#send({ kind: 'plan', plan })
    this.#lines.length = 0
  }

  run(command: ScriptCommand): string {
    if (command.name === 'wait') this.#wait(command.number('until'))
    else if (command.name !== 'new') this.#send(eventOf(command))
    const { ownership, phase } = this.#machine
    return [...this.#lines.splice(0), `[${ownership.role}, ${phase}]`].join('\n')
  }

  #wait(untilMs: number): void {
    for (;;) {
      const [next] = [...this.#timers].sort((a, b) => a[1] - b[1])
      this.#nowMs = Math.min(untilMs, next?.[1] ?? untilMs)
      if (next === undefined || next[1] > untilMs) return
      this.#timers.delete(next[0])
      this.#lines.push(`at ${Math.round(this.#nowMs)}:`)
      this.#send({ kind: 'timer', name: next[0] })
    }
  }

  #send(event: Event): void {
    for (const effect of this.#machine.step(event, this.#nowMs)) {
      if (effect.kind === 'timer') this.#timers.set(effect.name, effect.atMs ?? Number.MAX_VALUE)
      else this.#lines.push(wordsOf(effect).join(' '))
    }
  }
}

/** `status.phase=ready` sets a member of a field. */
function eventOf(command: ScriptCommand): Event {
  const event = Object({ kind: command.name })
  for (const key of command.unread()) {
    const [text = 'true'] = command.list(key)
    const value = /^(\d+|true|false)$/.test(text) ? JSON.parse(text) : text
    const [field = '', member] = key.split('.')
    event[field] = member === undefined ? value : { ...event[field], [member]: value }
  }
  return event
}

function wordsOf(fields: object): string[] {
  return Object.entries(fields).flatMap(([key, value]) => {
    if (value === undefined) return []
    if (typeof value === 'object' && !Array.isArray(value)) return wordsOf(value)
    if (['kind', 'level', 'message'].includes(key)) return value
    return `${key}=${typeof value === 'number' ? Math.round(value) : value}`
  })
}

const folder = new URL('./scripts/', import.meta.url)

test.each(readdirSync(folder))('%s', file => {
  let scripted: Scripted | undefined
  runScript(new URL(file, folder), command => {
    if (command.name === 'new') scripted = new Scripted(command)
    return scripted?.run(command) ?? command.unknown()
  })
})
