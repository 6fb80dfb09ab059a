/**
 * Draws the tree on a canvas, and the wave of news through it. Draws when something has changed, and each frame only
 * while a wave is played.
 */
import type { Dot } from './dots.ts';
import type { Role } from './contract.ts';
import {
  addLink,
  pointAt,
  polarOf,
  type Point,
  type Polar,
  type RingPosition,
} from './link-path.ts';
import { placeNames, pointsAlong, type Name } from './place-names.ts';

/** With more members, not all names are shown. */
const namedMax = 60;
const namedWidthMin = 500;
const labelRoom = 120;
const edgeRoom = 20;
/** One colour for each zone. All further zones share the last one. */
const zoneColours = 8;

export interface TreeScene {
  readonly dots: readonly Dot[];
  readonly roles: ReadonlyMap<string, Role>;
  /** In the order of their colours. */
  readonly zones: readonly string[];
  readonly focus?: string | undefined;
  /** The ids that a search has found. Undefined without a search. */
  readonly found: ReadonlySet<string> | undefined;
}

interface Colours {
  readonly text: string;
  readonly muted: string;
  readonly line: string;
  readonly ground: string;
  readonly accent: string;
  readonly bad: string;
  readonly warn: string;
  readonly zones: readonly string[];
}

interface Playing {
  readonly startMs: number;
  readonly slowedBy: number;
  readonly allMs: number;
  /**
   * Called during a replay with the time that the wave has reached, and with undefined when the
   * replay ends.
   */
  readonly onTime: (ms: number | undefined) => void;
}

export class TreePainter {
  readonly #canvas: HTMLCanvasElement;
  #scene: TreeScene = { dots: [], roles: new Map(), zones: [], found: undefined };
  #playing: Playing | undefined;
  #rings = 1;
  #radius = 0;
  #centre: Point = { x: 0, y: 0 };
  #frame = 0;

  constructor(canvas: HTMLCanvasElement) {
    this.#canvas = canvas;
  }

  show(scene: TreeScene): void {
    this.#scene = scene;
    this.redraw();
  }

  redraw(): void {
    if (this.#frame === 0) this.#frame = requestAnimationFrame(this.#draw);
  }

  play(wave: Omit<Playing, 'startMs'>): void {
    this.#playing = { ...wave, startMs: performance.now() };
    this.redraw();
  }

  stop(): void {
    cancelAnimationFrame(this.#frame);
  }

  dotAt(x: number, y: number): Dot | undefined {
    const near = this.#scene.dots
      .map((dot) => ({ dot, at: this.placeOf(dot) }))
      .map(({ dot, at }) => ({ dot, distance: Math.hypot(at.x - x, at.y - y) }))
      .reduce<{ dot?: Dot; distance: number }>((a, b) => (b.distance < a.distance ? b : a), {
        distance: 16,
      });
    return near.dot;
  }

  placeOf(dot: Dot): Point {
    return pointAt(this.#centre, this.#polarOf(dot));
  }

  #polarOf(position: RingPosition): Polar {
    return polarOf(position, this.#rings, this.#radius);
  }

  /** Called once for each frame, because every dot needs the result. */
  #measure(): void {
    const { clientWidth: width, clientHeight: height } = this.#canvas;
    const { dots } = this.#scene;
    this.#centre = { x: width / 2, y: height / 2 };
    const room = Math.max(edgeRoom, ...dots.map((dot) => edgeRoom + groupRadius(dot)));
    this.#radius = Math.min(width / 2 - (this.#isNamed() ? labelRoom : room), height / 2 - room);
    this.#rings = Math.max(1, ...dots.map(({ ring }) => ring));
  }

  #isNamed(): boolean {
    return this.#scene.dots.length <= namedMax && this.#canvas.clientWidth >= namedWidthMin;
  }

  /** The largest radius that fits into the fullest ring. */
  #dotRadius(): number {
    const counts = new Map<number, number>();
    for (const { ring } of this.#scene.dots) counts.set(ring, (counts.get(ring) ?? 0) + 1);
    const gaps = [...counts].map(
      ([ring, count]) => (2 * Math.PI * this.#polarOf({ ring, angle: 0 }).distance) / count,
    );
    return Math.min(5.5, Math.max(2, 0.42 * Math.min(...gaps.filter((gap) => gap > 0))));
  }

  readonly #draw = (): void => {
    this.#frame = 0;
    const context = this.#canvas.getContext('2d');
    const { clientWidth: width, clientHeight: height } = this.#canvas;
    if (context === null || width === 0) return;
    const scale = window.devicePixelRatio;
    const [fullWidth, fullHeight] = [Math.round(width * scale), Math.round(height * scale)];
    if (this.#canvas.width !== fullWidth || this.#canvas.height !== fullHeight) {
      this.#canvas.width = fullWidth;
      this.#canvas.height = fullHeight;
    }
    context.setTransform(scale, 0, 0, scale, 0, 0);
    context.clearRect(0, 0, width, height);
    this.#measure();
    const nowMs = this.#time();
    const colours = readColours(this.#canvas);
    const places = new Map(this.#scene.dots.map((dot) => [dot, this.placeOf(dot)]));
    this.#drawRings(context, colours);
    this.#drawLinks(context, nowMs, colours);
    this.#drawDots(context, places, nowMs, colours);
    this.#drawNames(context, places, colours);
    if (this.#playing !== undefined) this.redraw();
  };

  /** The time that the replayed wave has reached, converted back to the real speed of the news. */
  #time(): number {
    const { startMs, slowedBy, allMs, onTime } = this.#playing ?? {};
    if (startMs === undefined || slowedBy === undefined) return Infinity;
    const ms = (performance.now() - startMs) / slowedBy;
    const isOver = ms > (allMs ?? 0);
    if (isOver) this.#playing = undefined;
    onTime?.(isOver ? undefined : ms);
    return isOver ? Infinity : ms;
  }

  /** Draws only rings that the news has reached. */
  #drawRings(context: CanvasRenderingContext2D, { line }: Colours): void {
    const reached = this.#scene.dots.filter(({ arrivalMs }) => arrivalMs !== undefined);
    const { x, y } = this.#centre;
    context.strokeStyle = line;
    context.lineWidth = 1;
    context.globalAlpha = 0.55;
    for (const ring of new Set(reached.map((dot) => dot.ring))) {
      context.beginPath();
      context.arc(x, y, this.#polarOf({ ring, angle: 0 }).distance, 0, 2 * Math.PI);
      context.stroke();
    }
    context.globalAlpha = 1;
  }

  #drawLinks(context: CanvasRenderingContext2D, nowMs: number, { line, accent }: Colours): void {
    const { dots, focus } = this.#scene;
    const centre = this.#centre;
    const path = new Path2D();
    for (const dot of dots) {
      const { parent, arrivalMs } = dot;
      if (parent?.arrivalMs === undefined || arrivalMs === undefined) continue;
      const startMs = Math.min(parent.arrivalMs, arrivalMs);
      const part = (nowMs - startMs) / Math.max(arrivalMs - startMs, 0.001);
      if (part <= 0) continue;
      addLink(path, centre, this.#polarOf(parent), this.#polarOf(dot), Math.min(part, 1));
    }
    context.lineWidth = dots.length > 300 ? 0.75 : 1.25;
    context.strokeStyle = nowMs === Infinity ? line : accent;
    context.stroke(path);

    const way = new Path2D();
    for (let dot = dots.find(({ id }) => id === focus); dot?.parent; dot = dot.parent) {
      addLink(way, centre, this.#polarOf(dot.parent), this.#polarOf(dot), 1);
    }
    context.lineWidth = 2.5;
    context.strokeStyle = accent;
    context.stroke(way);
  }

  #drawDots(
    context: CanvasRenderingContext2D,
    places: ReadonlyMap<Dot, Point>,
    nowMs: number,
    colours: Colours,
  ): void {
    const { roles, found, zones, focus } = this.#scene;
    const normal = this.#dotRadius();
    for (const [dot, { x, y }] of places) {
      const { id, ring, role, standing, zone, arrivalMs, isAware } = dot;
      const isLeader = ring === 0 && roles.get(id) === 'leader';
      const isSquare = role === 'elector' && !isLeader;
      const isFocus = id === focus;
      const isFound = found?.has(id) === true;
      const radius =
        (isLeader ? 10 : Math.max(groupRadius(dot), isFound || isSquare ? 5.5 : normal)) +
        (isFocus ? 2 : 0);
      const index = zones.indexOf(zone);
      const own = colours.zones[Math.min(index, zoneColours - 1)] ?? colours.muted;
      const knows = isAware && arrivalMs !== undefined && arrivalMs <= nowMs;
      context.globalAlpha = found === undefined || isFound ? 1 : 0.15;
      context.beginPath();
      if (standing === 'unreachable') {
        const arm = Math.max(radius * 0.8, 3);
        context.moveTo(x - arm, y - arm);
        context.lineTo(x + arm, y + arm);
        context.moveTo(x + arm, y - arm);
        context.lineTo(x - arm, y + arm);
        context.lineWidth = 2;
        context.strokeStyle = colours.bad;
        context.stroke();
        continue;
      }
      if (isSquare) context.rect(x - radius, y - radius, 2 * radius, 2 * radius);
      else context.arc(x, y, radius, 0, 2 * Math.PI);
      context.fillStyle = !knows ? colours.ground : isLeader ? colours.accent : own;
      context.fill();
      context.lineWidth = 1.25;
      // A border in the background colour would leave nothing of a small dot.
      const margin = radius < 4 ? own : colours.ground;
      context.strokeStyle = !isAware ? colours.bad : knows ? margin : own;
      context.stroke();
      if (standing === 'suspected') {
        context.beginPath();
        context.arc(x, y, radius + 3, 0, 2 * Math.PI);
        context.lineWidth = 2;
        context.strokeStyle = colours.warn;
        context.stroke();
      }
    }
    context.globalAlpha = 1;
  }

  /** Draws the names of the leader and of the next to lead, and those of the others as far as there is room. */
  #drawNames(
    context: CanvasRenderingContext2D,
    places: ReadonlyMap<Dot, Point>,
    { text, muted, ground }: Colours,
  ): void {
    const { roles, found } = this.#scene;
    const font = getComputedStyle(this.#canvas).fontFamily;
    const isNamed = this.#isNamed();
    context.lineJoin = 'round';
    context.textBaseline = 'middle';
    context.strokeStyle = ground;
    context.lineWidth = 4;
    const { clientWidth } = this.#canvas;
    const write = (name: string, { x, y }: Point): void => {
      context.strokeText(name, x, y, clientWidth);
      context.fillText(name, x, y, clientWidth);
    };
    const taken = isNamed ? [...places.values()] : [this.#centre];
    const [nextId] = [...roles].find(([, role]) => role === 'standby') ?? [];
    context.fillStyle = text;
    for (const [{ id, ring }, { x, y }] of places) {
      if (ring > 0 && id !== nextId) continue;
      context.font = ring === 0 ? `600 13px ${font}` : `11px ${font}`;
      const name = ring === 0 ? id : `${id} (next)`;
      const { width } = context.measureText(name);
      // The next leader's name points away from the leader's, which is below the centre.
      const down = ring === 0 ? 20 : y < this.#centre.y + 20 ? -12 : 12;
      const start = { x: Math.max(0, Math.min(x - width / 2, clientWidth - width)), y: y + down };
      write(name, start);
      taken.push(...pointsAlong(start, width));
    }
    context.font = `11px ${font}`;
    context.fillStyle = muted;
    const names = [...places]
      .filter(([{ id, ring, role }]) => {
        const isFound = found?.has(id) === true;
        return ring > 0 && id !== nextId && (isNamed || isFound || role !== 'node');
      })
      .slice(0, namedMax)
      .map(([dot, point]): Name => {
        const name = labelOf(dot, roles.get(dot.id));
        const gap = Math.max(12, groupRadius(dot) + 6);
        return { text: name, width: context.measureText(name).width, dot: point, gap };
      });
    for (const name of placeNames(names, taken, clientWidth)) write(name.text, name);
  }
}

function labelOf({ id, count, role }: Dot, known: Role | undefined): string {
  if (role === 'group') return `${id}: ${count.toLocaleString('en')}`;
  return known === undefined ? id : `${id} (${known})`;
}

/** The area of a group grows with its members. 0 for a single member. */
function groupRadius({ role, count }: Dot): number {
  return role === 'group' ? 6 + Math.sqrt(count) : 0;
}

/** Colours from the style sheet, which has a light and a dark set. */
function readColours(element: Element): Colours {
  const style = getComputedStyle(element);
  const colour = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  return {
    text: colour('text'),
    muted: colour('muted'),
    line: colour('link'),
    ground: colour('ground'),
    accent: colour('accent'),
    bad: colour('bad'),
    warn: colour('warn'),
    zones: Array.from({ length: zoneColours }, (_, index) => colour(`zone-${index + 1}`)),
  };
}
