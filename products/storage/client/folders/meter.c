#include "products/storage/client/folders/meter.h"

#include <stdio.h>

enum { WIDTH = 16, SAMPLE_MS = 1000, ETA_MAX_S = 100 * 3600 };

const char *meter_size(uint64_t bytes, char out[METER_SIZE_CAP])
{
    double value = (double)bytes;
    int unit = -1;
    for (; value >= 1024; unit++) value /= 1024;
    if (unit < 0)
        (void)snprintf(out, METER_SIZE_CAP, "%u B", (unsigned)bytes);
    else
        (void)snprintf(out, METER_SIZE_CAP, "%.1f %ciB", value, "KMGTPE"[unit]);
    return out;
}

/* Bytes a second; 0: not known. */
static double sample(struct meter *m, uint64_t now_ms, uint64_t done)
{
    if (m->cnt && done < m->samples[(m->cnt - 1) % METER_SAMPLES].done) m->cnt = 0; /* another transfer has begun */
    if (!m->cnt || now_ms - m->samples[(m->cnt - 1) % METER_SAMPLES].ms >= SAMPLE_MS) {
        m->samples[m->cnt % METER_SAMPLES].ms = now_ms;
        m->samples[m->cnt++ % METER_SAMPLES].done = done;
    }
    uint64_t oldest = m->cnt > METER_SAMPLES ? m->cnt % METER_SAMPLES : 0, ms = now_ms - m->samples[oldest].ms;
    return ms < SAMPLE_MS ? 0 : 1000 * (double)(done - m->samples[oldest].done) / (double)ms;
}

void meter_draw(struct meter *m, uint64_t now_ms, uint64_t done, uint64_t total, char out[METER_CAP])
{
    char size[METER_SIZE_CAP];
    if (done > total) done = total;
    double share = (double)done / (double)total, rate = sample(m, now_ms, done);
    int full = (int)(share * WIDTH);
    int len = snprintf(out, METER_CAP, "[%.*s%.*s] %d%%", full, "################", WIDTH - full, "----------------", (int)(100 * share));
    if (rate < 1 || done == total) return;
    double left = (double)(total - done) / rate;
    unsigned s = left < ETA_MAX_S ? (unsigned)(left + 0.5) : ETA_MAX_S - 1;
    len += snprintf(out + len, (size_t)(METER_CAP - len), " %s/s ETA ", meter_size((uint64_t)rate, size));
    if (s < 3600)
        (void)snprintf(out + len, (size_t)(METER_CAP - len), "%u:%02u", s / 60, s % 60);
    else
        (void)snprintf(out + len, (size_t)(METER_CAP - len), "%u:%02u:%02u", s / 3600, s / 60 % 60, s % 60);
}
