/**
 * The curve that connects two members in the picture. It meets their rings at right angles, and
 * stays between those rings.
 */
export interface Polar {
  /** In radians, clockwise from the top. */
  readonly angle: number;
  readonly distance: number;
}

export interface RingPosition {
  /** 0 is the centre. */
  readonly ring: number;
  readonly angle: number;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

export function pointAt(centre: Point, { angle, distance }: Polar): Point {
  return { x: centre.x + distance * Math.sin(angle), y: centre.y - distance * Math.cos(angle) };
}

/** Outer rings are drawn closer together, because they are longer and have more room for dots. */
export function polarOf(position: RingPosition, rings: number, radius: number): Polar {
  return { angle: position.angle, distance: radius * (position.ring / rings) ** 0.8 };
}

export function addLink(
  path: Readonly<Record<'moveTo' | 'lineTo', (x: number, y: number) => void>>,
  centre: Point,
  from: Polar,
  to: Polar,
  part: number,
): void {
  // A link from the centre runs straight, because the centre has no angle of its own.
  const turn = from.distance === 0 ? 0 : to.angle - from.angle;
  const pieces = Math.ceil((4 + 16 * Math.abs(turn)) * part);
  const start = pointAt(centre, from);
  path.moveTo(start.x, start.y);
  for (let piece = 1; piece <= pieces; piece++) {
    const along = (part * piece) / pieces;
    const { x, y } = pointAt(centre, {
      angle: to.angle - turn * (1 - smooth(along)),
      distance: from.distance + (to.distance - from.distance) * along,
    });
    path.lineTo(x, y);
  }
}

/** From 0 to 1, slow at both ends. */
function smooth(part: number): number {
  return part * part * (3 - 2 * part);
}
