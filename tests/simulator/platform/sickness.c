#include "tests/simulator/platform/sickness.h"

#include "sinks/chunks/chunks.h"
#include "tests/simulator/platform/private.h"

const char *sickness_name(enum sickness sickness)
{
    static const char *const names[SICKNESSES] = {"full disk", "full capacity", "read-only disk",
                                                  "no blocks", "fast clock",    "slow clock"};
    return names[sickness];
}

/* Without Celestia alone, it would follow the log through the validators. */
static void cut_from_log(struct machine *m, bool cut)
{
    m->celestia_cut = cut;
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (network.daemons[i]->kind == DAEMON_VALIDATOR) machine_cut(m, network.daemons[i]->machine, cut);
}

void node_set_sick(struct daemon *d, enum sickness sickness, bool sick)
{
    struct machine *m = d->machine;
    sim_note("%s %s: %s", m->name, sick ? "falls sick" : "is cured", sickness_name(sickness));
    switch (sickness) {
    case SICK_DISK_FULL: m->disk_full = sick; break;
    case SICK_CAPACITY_FULL: m->quota_full = sick; break;
    case SICK_READ_ONLY: m->read_only = sick; break;
    case SICK_BEHIND: cut_from_log(m, sick); break;
    case SICK_CLOCK_FAST: m->clock_offset_ms = sick ? (int64_t)(3 * HOUR) : 0; break;
    default: m->clock_offset_ms = sick ? -(int64_t)(10 * MINUTE) : 0;
    }
}

/* The smallest real quota is 1 GiB, which would take too long to fill. */
WRAP(void, dsdn_chunks_set_quota, (struct dsdn_chunks *store, uint64_t quota_bytes))
{
    REAL(dsdn_chunks_set_quota)(store, current && current->machine->quota_full ? 1 : quota_bytes);
}
