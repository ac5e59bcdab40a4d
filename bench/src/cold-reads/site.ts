// The directory of one cluster or service: its ports, its logs, and whether an earlier run has
// filled it.

import { randomInt } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../against/systems/running.ts'
import { portsPerBroker } from '../against/systems/system.ts'
import type { Volume } from './volume.ts'
import { type Warning, warningsIn } from './warnings.ts'

export interface Settings {
  /** It has a directory for each site. */
  readonly root: string
  readonly isKept: boolean
  /** Multiplies the stored data. */
  readonly scale: number
  /** Multiplies the rates at which topics are filled. */
  readonly fillSpeed: number
  /** For Klamm's processes. */
  readonly nodeFlags: readonly string[]
  readonly volume: Volume
}

export class Site {
  readonly directory: string
  /** Stored with the data, because brokers store each other's addresses. */
  readonly firstPort: number
  /** All processes append their output to this file. */
  readonly log: string

  private constructor(directory: string, firstPort: number) {
    this.directory = directory
    this.firstPort = firstPort
    this.log = join(directory, 'brokers.log')
  }

  /** Removes what an interrupted fill has left. */
  static async open(name: string, { root, scale }: Settings): Promise<Site> {
    const directory = join(root, `${name}-x${scale}`)
    if (existsSync(markerIn(directory)))
      return new Site(directory, Number(readFileSync(markerIn(directory), 'utf8')))
    rmSync(directory, { recursive: true, force: true })
    mkdirSync(directory, { recursive: true })
    return new Site(directory, await freePorts(randomInt(22_000, 30_000), 3 * portsPerBroker))
  }

  async fillOnce(fill: () => Promise<unknown>): Promise<void> {
    const isFilled = existsSync(markerIn(this.directory))
    console.error(`${isFilled ? 'reusing' : 'filling'} ${this.directory}`)
    if (isFilled) return
    await fill()
    writeFileSync(markerIn(this.directory), `${this.firstPort}\n`)
  }

  /** Returns a function that reads the warnings and errors that are logged from now on. */
  watchLog(): () => Warning[] {
    const { size } = statSync(this.log)
    return () => warningsIn(readFileSync(this.log).toString('utf8', size))
  }
}

const markerIn = (directory: string): string => join(directory, 'filled')
