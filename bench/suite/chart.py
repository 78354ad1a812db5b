"""Draws the race as a bar chart.  It has a background of its own, so it can be read on light and dark pages."""

from html import escape

from results import Run

WIDTH, LABELS, LONGEST_BAR, TOP, ROW = 720, 260, 380, 44, 28
OURS, OTHERS = "#0b62c4", "#8b949e"
TITLE = "Nanoseconds of CPU time for an event. Less is better."


def race_chart(race: Run) -> str:
    rows = {figure.row for figure in race.figures if figure.column == "Against SQLite"}  # those of the first log
    times = [figure for figure in race.figures if figure.row in rows and figure.column == "An event"]
    times.sort(key=lambda figure: figure.value)
    height = TOP + ROW * len(times) + 8
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" role="img"',
        '     font-family="sans-serif" font-size="14" fill="#1f2328">',
        f"<title>{TITLE}</title>",
        '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
        f'<text x="{LABELS}" y="26" font-weight="bold">{TITLE}</text>',
    ]
    for place, time in enumerate(times):
        top, length = TOP + ROW * place, round(LONGEST_BAR * time.value / times[-1].value)
        lines += [
            f'<text x="{LABELS - 8}" y="{top + 15}" text-anchor="end">{escape(time.row)}</text>',
            f'<rect x="{LABELS}" y="{top}" width="{length}" height="20" fill="{OURS if "dsdn" in time.row.lower() else OTHERS}"/>',
            f'<text x="{LABELS + length + 6}" y="{top + 15}">{time}</text>',
        ]
    return "\n".join([*lines, "</svg>", ""])
