// The picture of a topology: lines are drawn, and nodes are links that lie upon them.

import type { VNode } from 'preact'
import { useEffect, useMemo } from 'preact/hooks'
import { link } from '../../app/router.ts'
import { Name } from '../../parts/name.tsx'
import { counted, rate, shortCount } from '../../parts/numbers.ts'
import { useRowWindow } from '../../parts/row-window.ts'
import type { Graph, GraphEdge, GraphNode } from './graph.ts'
import type { Place } from './layout.ts'
import { layOut, nodeHeight, nodeWidth, rowStep } from './layout.ts'
import type { Taken } from './taken.ts'
import { lineKey } from './taken.ts'

interface Props {
  readonly graph: Graph
  readonly vhost: string
  /** The ways of the message that somebody tries; undefined: nobody tries one. */
  readonly taken: Taken | undefined
  open(group: string): void
}

/** Up to so many nodes are all drawn, so that the browser's search finds them. Of more, those in sight are. */
const wholeMax = 400

export function TopologyPicture({ graph, open, taken, vhost }: Props): VNode {
  const { height, places, width } = useMemo(() => layOut(graph), [graph])
  const { from, scroller, setScroller, to } = useRowWindow(rowStep)
  const isWhole = graph.nodes.length <= wholeMax
  const [top, bottom] = isWhole ? [0, height] : [from * rowStep, to * rowStep]
  const first = [...(taken?.nodes ?? [])].find((id) => id.startsWith('q:'))
  const firstY = places.get(first ?? '')?.y
  // Only a new answer moves the picture, and not the rates that move its nodes.
  useEffect(() => {
    if (scroller === null || firstY === undefined) return
    const isInSight =
      firstY >= scroller.scrollTop && firstY + rowStep <= scroller.scrollTop + scroller.clientHeight
    if (!isInSight) scroller.scrollTop = firstY - scroller.clientHeight / 2
  }, [scroller, first])
  const inbound = new Map<string, number>()
  for (const { to } of graph.edges) inbound.set(to, (inbound.get(to) ?? 0) + 1)
  const inSight = <E extends Pick<GraphEdge, 'from' | 'to'>>(edges: readonly E[]) =>
    edges.flatMap((edge) => {
      const [from, to] = [places.get(edge.from), places.get(edge.to)]
      if (from === undefined || to === undefined) return []
      const isInSight = Math.min(from.y, to.y) <= bottom && Math.max(from.y, to.y) >= top
      const key = lineKey(edge.from, edge.to)
      return isInSight ? [{ edge, from, to, key, isTaken: taken?.lines.has(key) === true }] : []
    })
  // Lines that are taken lie on top.
  const lines = inSight(graph.edges).sort(
    (one, other) => Number(one.isTaken) - Number(other.isTaken),
  )
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard.
    <section class="scroller topology" ref={setScroller} tabIndex={0} aria-label="Topology">
      <div
        class={taken === undefined ? 'topology-picture' : 'topology-picture tried'}
        style={{ width: `${width}px`, height: `${height}px` }}
      >
        <svg width={width} height={height} aria-hidden="true">
          {lines.map(({ key, ...line }) => (
            <Line key={key} {...line} />
          ))}
          {inSight(graph.deadLetters).map(({ from, isTaken, key, to }) => (
            <DeadLetterLine key={key} from={from} to={to} isTaken={isTaken} />
          ))}
        </svg>
        {lines
          .filter(({ edge }) => inbound.get(edge.to) === 1)
          .map(({ edge, key, to }) => (
            <Keys key={key} edge={edge} place={to} />
          ))}
        {[...places.values()]
          .filter(({ y }) => y >= top && y <= bottom)
          .map((place) => (
            <Node
              key={place.node.id}
              place={place}
              vhost={vhost}
              isPassed={taken?.nodes.has(place.node.id) === true}
              open={open}
            />
          ))}
      </div>
    </section>
  )
}

interface LineProps {
  readonly edge: GraphEdge
  readonly from: Place
  readonly to: Place
  readonly isTaken: boolean
}

function Line({ edge, from, isTaken, to }: LineProps): VNode {
  const [startX, startY] = [from.x + nodeWidth, from.y + nodeHeight / 2]
  const [endX, endY] = [to.x, to.y + nodeHeight / 2]
  const bend = 36
  const path = `M${startX} ${startY}C${startX + bend} ${startY} ${startX + bend / 2} ${endY} ${startX + 1.5 * bend} ${endY}L${endX} ${endY}`
  return (
    <path
      d={path}
      class={`${edge.rate > 0 ? 'moves' : ''} ${isTaken ? 'taken' : ''} ${edge.isAlternate ? 'alternate' : ''}`}
      stroke-width={1 + Math.log10(1 + edge.rate) * 1.8}
    />
  )
}

/** It leads back against all other lines, so it runs between the rows, and ends in an arrow. */
function DeadLetterLine({ from, isTaken, to }: Omit<LineProps, 'edge'>): VNode {
  const gapY = from.y + (nodeHeight + rowStep) / 2
  const endY = to.y + nodeHeight * 0.8
  // It comes to an exchange from the right, and to another queue from the left.
  const [endX, side] = to.node.kind === 'exchange' ? [to.x + nodeWidth - 4, 1] : [to.x, -1]
  const turnX = endX + side * (side > 0 ? 72 : 14)
  const arrowX = endX + side * 8
  return (
    <g class={isTaken ? 'dead-letters taken' : 'dead-letters'}>
      <path d={`M${from.x + 24} ${from.y + nodeHeight}V${gapY}H${turnX}V${endY}H${endX}`} />
      <polygon points={`${endX},${endY} ${arrowX},${endY - 4} ${arrowX},${endY + 4}`} />
    </g>
  )
}

/** The keys of bindings stand on their line, before what it leads to. */
function Keys({ edge, place }: { readonly edge: GraphEdge; readonly place: Place }): VNode | null {
  const keys = edge.isAlternate
    ? ['otherwise']
    : edge.bindings.map((binding) => binding.routing_key).filter((key) => key !== '')
  const [first] = keys
  if (first === undefined) return null
  return (
    <span class="line-keys" style={{ left: `${place.x - 92}px`, top: `${place.y}px` }}>
      <Name text={keys.length === 1 ? first : `${first}, ${keys.length - 1} more`} />
    </span>
  )
}

interface NodeProps {
  readonly place: Place
  readonly vhost: string
  readonly isPassed: boolean
  open(group: string): void
}

function Node({ isPassed, open, place, vhost }: NodeProps): VNode {
  const { node, x, y } = place
  const style = {
    left: `${x}px`,
    top: `${y}px`,
    width: `${nodeWidth}px`,
    height: `${nodeHeight}px`,
  }
  const look = `node ${node.kind} ${isPassed ? 'passed' : ''}`
  if (node.kind === 'group') {
    return (
      <button type="button" class={look} style={style} onClick={() => open(node.id)}>
        <span>{counted(node.size, 'more queue')}</span>
        <small>{numbersOf(node)}</small>
      </button>
    )
  }
  const noun = node.kind === 'exchange' ? 'exchanges' : 'queues'
  const name = node.name === '' ? 'amq.default' : node.name
  return (
    <a class={look} style={style} href={link(noun, vhost, name)}>
      <span>{node.name === '' ? '(default exchange)' : <Name text={node.name} />}</span>
      <small>{numbersOf(node)}</small>
    </a>
  )
}

function numbersOf({ kind, messages, rate: incoming }: GraphNode): string {
  if (kind === 'exchange') return incoming > 0 ? rate(incoming) : 'exchange'
  const waiting = `${shortCount(messages)} ${messages === 1 ? 'message' : 'messages'}`
  return incoming > 0 ? `${waiting}, ${rate(incoming)}` : waiting
}
