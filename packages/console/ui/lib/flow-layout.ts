// Places the jobs of a flow in columns by their depth, and draws the edges between them.

import type { FlowJob } from '../../src/api/jobs.ts'

/** In pixels. */
export const nodeSize = { width: 180, height: 52 }
const gap = { x: 56, y: 16 }

export interface PlacedJob {
  readonly job: FlowJob
  readonly x: number
  readonly y: number
}

export interface FlowLayout {
  readonly width: number
  readonly height: number
  readonly nodes: readonly PlacedJob[]
  /** SVG paths. */
  readonly edges: readonly string[]
}

/** `jobs` are sorted by depth. */
export function layOut(jobs: readonly FlowJob[]): FlowLayout {
  const placed = new Map<string, PlacedJob>()
  const sourcesOf = ({ dependsOn }: FlowJob) => dependsOn.flatMap(ref => placed.get(ref) ?? [])
  for (const [depth, column] of Map.groupBy(jobs, job => job.depth)) {
    // Sorting by the mean height of the dependencies avoids most crossings.
    const ranked = column.map(job => {
      const sources = sourcesOf(job)
      return { job, rank: sources.reduce((sum, { y }) => sum + y / sources.length, 0) }
    })
    for (const [row, { job }] of ranked.sort((a, b) => a.rank - b.rank).entries()) {
      const [x, y] = [depth * (nodeSize.width + gap.x), row * (nodeSize.height + gap.y)]
      placed.set(job.ref, { job, x, y })
    }
  }
  const nodes = [...placed.values()]
  return {
    width: Math.max(0, ...nodes.map(({ x }) => x)) + nodeSize.width,
    height: Math.max(0, ...nodes.map(({ y }) => y)) + nodeSize.height + gap.y,
    nodes,
    edges: nodes.flatMap(to => sourcesOf(to.job).map(from => edge(from, to))),
  }
}

/** An edge that skips columns runs between two rows, so that it seems to touch no other job. */
function edge(from: PlacedJob, to: PlacedJob): string {
  const [startX, middle] = [from.x + nodeSize.width, nodeSize.height / 2]
  const curve = (x: number, y: number, toY: number): string =>
    `C${x + gap.x / 2} ${y} ${x + gap.x / 2} ${toY} ${x + gap.x} ${toY}`
  const [startY, endY] = [from.y + middle, to.y + middle]
  const laneY = from.y + nodeSize.height + gap.y / 2
  const line =
    to.x - startX > gap.x
      ? `${curve(startX, startY, laneY)}H${to.x - gap.x}${curve(to.x - gap.x, laneY, endY)}`
      : curve(startX, startY, endY)
  return `M${startX} ${startY}${line}m-6 -4l6 4l-6 4`
}
