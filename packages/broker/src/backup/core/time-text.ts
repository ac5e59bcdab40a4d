// The time of a restore point, as messages show it and as `--at` takes it.

export function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString()
}
