"""Draws the race as a bar chart.  It has a background of its own, so it can be read on light and dark pages."""

from html import escape

from results import Run

WIDTH, LABELS, LONGEST_BAR, TOP, ROW = 720, 260, 400, 44, 28
OURS, OTHERS = "#0b62c4", "#8b949e"
TITLE = "Million events a second. Only DSDN checks them."


def race_chart(race: Run) -> str:
    rates = sorted((figure for figure in race.figures if figure.column == "Rate"), key=lambda figure: -figure.value)
    height = TOP + ROW * len(rates) + 8
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" role="img"',
        '     font-family="sans-serif" font-size="14" fill="#1f2328">',
        f"<title>{TITLE}</title>",
        '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
        f'<text x="{LABELS}" y="26" font-weight="bold">{TITLE}</text>',
    ]
    for place, rate in enumerate(rates):
        top, length = TOP + ROW * place, round(LONGEST_BAR * rate.value / rates[0].value)
        lines += [
            f'<text x="{LABELS - 8}" y="{top + 15}" text-anchor="end">{escape(rate.row)}</text>',
            f'<rect x="{LABELS}" y="{top}" width="{length}" height="20" fill="{OURS if "dsdn" in rate.row.lower() else OTHERS}"/>',
            f'<text x="{LABELS + length + 6}" y="{top + 15}">{rate.value / 1e6:.3g}</text>',
        ]
    return "\n".join([*lines, "</svg>", ""])
