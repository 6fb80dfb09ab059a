/**
 * Draws a change of leader spreading through a fleet in slow motion, as an animated SVG for light
 * and dark backgrounds.
 */
import {
  addLink,
  describeWave,
  dotsOf,
  pointAt,
  polarOf,
  waveOf,
  type Census,
  type Dot,
} from '@herald/page';

const size = { width: 760, height: 520 };
const centre = { x: 380, y: 245 };
const radius = 225;
/** The length of one loop of the animation. The news spreads during the first half. */
const roundSeconds = 6;

const style = `
  text { font: 13px system-ui, sans-serif; fill: #24292f; text-anchor: middle }
  path { fill: none; stroke: #8fb4e3; stroke-dasharray: 1; animation: grow ${roundSeconds}s linear infinite both }
  circle { fill: #0a62c9; animation: light ${roundSeconds}s linear infinite both }
  .ring { fill: none; stroke: #d8dee4; animation: none }
  .leader { animation: none }
  @keyframes grow { 0% { stroke-dashoffset: 1 } 4%, 80% { stroke-dashoffset: 0; opacity: 1 } 88%, 100% { opacity: 0 } }
  @keyframes light { 0%, 3% { opacity: .18 } 4%, 80% { opacity: 1 } 88%, 100% { opacity: .18 } }
  @media (prefers-reduced-motion) { path, circle { animation: none } }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 }
    path { stroke: #2f5f96 }
    circle { fill: #6cb2ff }
    .ring { stroke: #2c3136 }
  }`;

export function drawWave(census: Census, leaderId: string): string {
  const dots = dotsOf(census, [], leaderId);
  const wave = waveOf(census.entries);
  const rings = Math.max(1, ...dots.map(({ ring }) => ring));
  const place = (dot: Pick<Dot, 'ring' | 'angle'>) => polarOf(dot, rings, radius);
  /** The animation time at which the news reaches this member, in seconds. */
  const delay = ({ arrivalMs = 0 }: Dot): string =>
    ((arrivalMs / Math.max(wave.allMs, 1)) * (roundSeconds / 2)).toFixed(2);
  const links = dots.map((dot) => {
    const path = new SvgPath();
    if (dot.parent !== undefined) addLink(path, centre, place(dot.parent), place(dot), 1);
    return `<path pathLength="1" style="animation-delay:${delay(dot)}s" d="${path.text}"/>`;
  });
  const shapes = dots.map((dot) => {
    const { x, y } = pointAt(centre, place(dot));
    const at = `cx="${x.toFixed(1)}" cy="${y.toFixed(1)}"`;
    if (dot.ring === 0) {
      return `<circle class="leader" ${at} r="9"/><text x="${x.toFixed(1)}" y="${(y + 25).toFixed(1)}">${dot.id}</text>`;
    }
    return `<circle style="animation-delay:${delay(dot)}s" ${at} r="4"/>`;
  });
  const circles = Array.from({ length: rings }, (_, index) => {
    const { distance } = place({ ring: index + 1, angle: 0 });
    return `<circle class="ring" cx="${centre.x}" cy="${centre.y}" r="${distance.toFixed(1)}"/>`;
  });
  const title = `${dots.length} members hear of a new leader: ${describeWave(wave)}`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size.width} ${size.height}">`,
    `<title>${title}</title><style>${style}</style>`,
    ...circles,
    ...links,
    ...shapes,
    `<text x="${centre.x}" y="${size.height - 16}">${title}</text>`,
    '</svg>\n',
  ].join('\n');
}

/** Records the calls of a canvas path as the text of an SVG path. */
class SvgPath {
  text = '';

  moveTo(x: number, y: number): void {
    this.text += `M${x.toFixed(1)} ${y.toFixed(1)}`;
  }

  lineTo(x: number, y: number): void {
    this.text += `L${x.toFixed(1)} ${y.toFixed(1)}`;
  }
}
