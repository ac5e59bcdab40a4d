// What each part of the suite needs of this machine.

import { existsSync } from 'node:fs'
import { asRoot, attempt } from './commands.ts'
import { type Download, pathOf } from './downloads.ts'

interface Needs {
  readonly downloads: readonly Download[]
  /** Commands that must succeed, by what they show. */
  readonly probes: Readonly<Record<string, readonly string[]>>
}

const namespaces = {
  'mount and PID namespaces (unshare)': [
    ...['unshare', ...asRoot, '--pid', '--kill-child', '--mount-proc'],
    ...['unshare', '--root=/', 'true'],
  ],
}

export const needs = {
  arm64: { downloads: ['qemu', 'node-26.15.1-arm64'], probes: {} },
  musl: { downloads: ['musl-trixie', 'node-24.19.0-musl'], probes: namespaces },
  windows: {
    downloads: ['node-26.15.0-windows'],
    probes: { 'Wine 10 or newer': ['sh', '-c', 'wine --version | grep ^wine-[0-9][0-9]'] },
  },
  image: {
    downloads: ['debian-bookworm'],
    probes: {
      root: ['setpriv', '--reuid=1000', '--regid=1000', '--clear-groups', 'true'],
      ...namespaces,
      'network namespaces (ip, tc)': ['unshare', '--net', 'sh', '-c', 'ip link && tc qdisc'],
    },
  },
} as const satisfies Record<string, Needs>

export type PartName = keyof typeof needs

/** Why a part cannot run on this machine as it is. */
export function obstacleOf(name: PartName): string | undefined {
  if (process.platform !== 'linux' || process.arch !== 'x64') return 'it needs Linux on x64'
  const { downloads, probes }: Needs = needs[name]
  const lacking = Object.entries(probes).find(([, command]) => attempt(command).status !== 0)
  if (lacking !== undefined) return `it needs ${lacking[0]}`
  const missing = downloads.filter(each => !existsSync(pathOf(each)))
  if (missing.length === 0) return undefined
  return `it needs ${missing.join(' and ')}; run \`npm run suite -- platforms --download ${name}\``
}
