import uPlot from "uplot";
import { compact, time } from "../lib/format";
import type { Widget } from "./layout";
import type { ChartProps } from "./widgets";

export function mount(element: HTMLElement, props: () => ChartProps): Widget {
  const colour = (name: string) => () => getComputedStyle(element).getPropertyValue(name);
  const size = () => ({ width: element.clientWidth, height: 160 });
  const data = (): uPlot.AlignedData => {
    const lines = Object.values(props().lines);
    return [lines[0].times.map((ms) => ms / 1000), ...lines.map((line) => line.values)];
  };
  const axis = {
    stroke: colour("--dim"),
    font: "12px system-ui",
    ticks: { show: false },
    grid: { stroke: colour("--line"), width: 1 },
  };
  const clock = (seconds: number) => time(seconds * 1000).slice(11, 19);
  const plot = new uPlot(
    {
      ...size(),
      padding: [8, 28, 0, 0],
      cursor: { y: false, drag: { x: false } },
      legend: { markers: { dash: (_, series) => (series === 1 ? "solid" : "dashed") } },
      scales: { y: { range: (_, __, most) => [0, Math.max(most * 1.15, 1)] } },
      axes: [
        { ...axis, grid: { show: false }, size: 26, space: 90, values: (_, ticks) => ticks.map(clock) },
        { ...axis, size: 46, values: (_, ticks) => ticks.map(compact) },
      ],
      series: [
        { label: "Time", value: (_, seconds) => (seconds ? `${clock(seconds)} UTC` : "") },
        ...Object.keys(props().lines).map((label, i) => ({
          label,
          width: 1.5,
          points: { show: false },
          stroke: colour(i === 0 ? "--accent" : "--dim"),
          ...(i === 0 ? { fill: colour("--tint") } : { dash: [4, 3] }),
          value: (_: uPlot, value: number | null) => (value == null ? "" : compact(value)),
        })),
      ],
    },
    data(),
    element,
  );
  const observer = new ResizeObserver(() => requestAnimationFrame(() => plot.setSize(size())));
  observer.observe(element);
  return { update: () => plot.setData(data()), destroy: () => (observer.disconnect(), plot.destroy()) };
}
