// Recognizes previews and one-off processes, which platforms start with production's settings.

import type { BackupOptions } from './backup-option.ts'

type Variables = Readonly<Record<string, string | undefined>>

/** Each is the variable or the setting that says so. A command run in a review app has both. */
export interface PlatformMarks {
  readonly preview?: string | undefined
  readonly oneOff?: string | undefined
}

const previews = {
  /** Render. */
  IS_PULL_REQUEST: /^true$/,
  HEROKU_PR_NUMBER: /^\d+$/,
  /** Railway has no variable for it, but names the environment `pr-7` or `shop-pr-7`. */
  RAILWAY_ENVIRONMENT_NAME: /(^|-)pr-\d+$/,
  VERCEL_ENV: /^preview$/,
}

const oneOffs = {
  /**
   * Heroku. `scheduler.1` is a process of a Procfile; the add-on's dynos have random numbers. On
   * Fir, a process of a Procfile has two random parts, as in `web-12a34b56d-e78f9`.
   */
  DYNO: /^((run|release)(\.\d+|(-[a-z\d]+){1,2})|scheduler(\.\d{3,}|-[a-z\d]+))$/,
  RENDER_SERVICE_TYPE: /^cron$/,
  /** Fly.io. */
  RELEASE_COMMAND: /^1$/,
  CLOUD_RUN_JOB: /^./,
}

export const markVariables: readonly string[] = Object.keys({ ...previews, ...oneOffs })

export function platformMarks(env: Variables): PlatformMarks {
  // CI systems have a variable of the same name.
  const isInCi = env.CI !== undefined && env.RENDER === undefined
  const own: Variables = isInCi ? { ...env, IS_PULL_REQUEST: undefined } : env
  const find = (patterns: Readonly<Record<string, RegExp>>): string | undefined => {
    const [name] = Object.entries(patterns).find(([key, it]) => it.test(own[key] ?? '')) ?? []
    return name && `${name}=${own[name]}`
  }
  return { preview: find(previews), oneOff: find(oneOffs) }
}

/** `backup.runsAs` overrides the platform. */
export function marksFor({ runsAs }: BackupOptions, marks: PlatformMarks = {}): PlatformMarks {
  if (runsAs === undefined) return marks
  const mark = `backup.runsAs=${runsAs}`
  return { service: {}, preview: { preview: mark }, 'one-off': { oneOff: mark } }[runsAs]
}
