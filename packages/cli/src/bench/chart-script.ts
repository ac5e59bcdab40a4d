// The description of a chart, and the script that draws it with uPlot in the browser.

export interface Line {
  readonly label: string
  readonly values: readonly (number | null)[]
  readonly color: string
  /** Solid by default. */
  readonly style?: 'dashed' | 'dots'
}

export interface Chart {
  readonly title: string
  /** The label of the x axis. A `percentile` is given as its number of nines: 2 means 99 %. */
  readonly xLabel: string
  readonly x: readonly number[]
  readonly lines: readonly Line[]
  /** Vertical lines. */
  readonly marks?: readonly { readonly x: number; readonly label: string }[]
  /** Where each round starts, and where its warm-up ends. */
  readonly rounds?: readonly { readonly start: number; readonly warm: number }[]
  readonly isLogarithmic?: boolean
}

/** Draws the global `charts`. */
export const chartScript = `
const percent = nines => nines == null ? '--' : +(100 - 100 / 10 ** nines).toFixed(4) + ' %'
const painter = paint => plot => {
  plot.ctx.save()
  plot.ctx.font = 12 * devicePixelRatio + 'px system-ui, sans-serif'
  plot.ctx.textBaseline = 'top'
  plot.ctx.textAlign = 'left'
  paint(plot.ctx, plot.bbox, x => plot.valToPos(x, 'x', true), devicePixelRatio)
  plot.ctx.restore()
}
const drawRounds = rounds => painter((ctx, { left, top, width, height }, positionOf, ratio) => {
  let free = left - 1
  rounds.forEach(({ start, warm }, i) => {
    const at = positionOf(start)
    const [from, to] = [Math.max(left, at), Math.min(left + width, positionOf(warm))]
    ctx.fillStyle = '#e8e8e8'
    if (to > from) ctx.fillRect(from, top, to - from, height)
    if (rounds.length === 1 || at < free || at > left + width) return
    ctx.fillStyle = '#666'
    ctx.fillRect(at, top, ratio, height)
    ctx.fillText('round ' + (i + 1), at, top - 14 * ratio)
    free = at + 70 * ratio
  })
})
const drawMarks = marks => painter((ctx, { left, top, width, height }, positionOf, ratio) => {
  ctx.strokeStyle = ctx.fillStyle = '#a01818'
  ctx.lineWidth = ratio
  ctx.setLineDash([4 * ratio, 4 * ratio])
  marks.forEach(({ x, label }, i) => {
    const at = positionOf(x)
    if (at < left || at > left + width) return
    const isRight = at > left + 0.8 * width
    ctx.beginPath()
    ctx.moveTo(at, top)
    ctx.lineTo(at, top + height)
    ctx.stroke()
    ctx.textAlign = isRight ? 'right' : 'left'
    ctx.fillText(label, at + (isRight ? -4 : 4) * ratio, top + (i % 4) * 14 * ratio)
  })
})
const seriesOf = ({ label, color, style }) => ({
  label, stroke: color, width: 2,
  ...(style === 'dashed' && { width: 1, dash: [6, 4], points: { show: false } }),
  ...(style === 'dots' && { fill: color, paths: () => null }),
  ...(style === 'dots' && { points: { show: true, size: 9, fill: color } }),
})
for (const { title, xLabel: label, x, lines, marks = [], rounds = [], isLogarithmic } of charts) {
  const [isNines, isRounds] = [label === 'percentile', label === 'round']
  const xAxis = {
    label,
    ...(isNines && { incrs: [1], values: (_, ticks) => ticks.map(percent) }),
    ...(isRounds && { incrs: [1, 2, 5, 10, 20, 50, 100] }),
  }
  const xSeries = { label, ...(isNines && { value: (_, nines) => percent(nines) }) }
  const xRange = (_, min, max) => isRounds ? [min - 0.5, max + 0.5] : [min <= x[0] ? 0 : min, max]
  const y = isLogarithmic
    ? { distr: 3, range: (_, min, max) => uPlot.rangeLog(min || 1, (max || 1) * 1.2, 10, true) }
    : { range: (_, min, max) => [0, (max || 1) * 1.1] }
  // A logarithmic axis has no 0.
  const data = lines.map(({ values }) => isLogarithmic ? values.map(each => each || null) : values)
  new uPlot({
    title, width: 900, height: 280, padding: [20, 40, 0, 0],
    scales: { x: { time: false, range: xRange }, y },
    axes: [xAxis, { size: 80, grid: { width: 1 } }],
    series: [xSeries, ...lines.map(seriesOf)],
    legend: { markers: { dash: (_, i) => lines[i - 1]?.style === 'dashed' ? 'dashed' : 'solid' } },
    hooks: { drawClear: [drawRounds(rounds)], draw: [drawMarks(marks)] },
  }, [x, ...data], document.body)
}`
