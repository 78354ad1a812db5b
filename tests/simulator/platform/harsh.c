#include "tests/simulator/platform/harsh.h"

#include "adapters/primary.h"
#include "client/agent.h"
#include "roles/events.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PERIODS_FILE DSDN_SOURCE_DIR "/tests/harsh/periods.txt"
#define DELEGATION   (10000000 * TOKEN) /* as in `dsdn-host create` */

/* ---- the definition ---- */

/* False for a line without a row. */
static bool parse_row(char *line, struct harsh_row *row)
{
    char number[16] = "", excess, *end;
    line[strcspn(line, "#\n")] = 0;
    int words = sscanf(line, "%7s %39s %15s %c", row->kind, row->name, number, &excess);
    if (words < 1) return false;
    row->number = strtoull(number, &end, 10);
    bool has_number = strcmp(row->kind, "scale") == 0 || strcmp(row->kind, "world") == 0;
    SIM_CHECK(has_number ? words == 3 && row->number && !*end : words == 2 && strcmp(row->kind, "keep") == 0,
              "periods.txt has the malformed row \"%s\"", line);
    return true;
}

const struct harsh_row *harsh_rows(void)
{
    static struct harsh_row rows[DSDN_PARAMETER_CNT + 1];
    char line[256];
    if (*rows->name) return rows;
    FILE *file = fopen(PERIODS_FILE, "r");
    SIM_CHECK(file, "cannot open %s", PERIODS_FILE);
    for (uint32_t cnt = 0; fgets(line, sizeof line, file); cnt += parse_row(line, &rows[cnt]))
        SIM_CHECK(cnt < DSDN_PARAMETER_CNT, "periods.txt has too many rows");
    (void)fclose(file);
    return rows;
}

uint64_t harsh_number(const char *name)
{
    const struct harsh_row *row = harsh_rows();
    while (*row->name && strcmp(row->name, name) != 0) row++;
    SIM_CHECK(row->number, "periods.txt has no number for %s", name);
    return row->number;
}

const char *harsh_parameters(const char *overrides)
{
    static char list[PLAN_PARAMETERS_CAP];
    size_t len = 0;
    for (const struct harsh_row *row = harsh_rows(); *row->name && len < sizeof list; row++) {
        if (strcmp(row->kind, "scale") != 0) continue;
        const char *suffix = strrchr(row->name, '_');
        uint64_t unit = suffix && strcmp(suffix, "_ms") == 0 ? CELESTIA_BLOCK_MS : 1;
        len +=
            (size_t)snprintf(list + len, sizeof list - len, "%s=%" PRIu64 " ", row->name, row->number * unit);
    }
    SIM_CHECK(len + strlen(overrides) < sizeof list, "too many parameters");
    memcpy(list + len, overrides, strlen(overrides) + 1);
    return list;
}

/* ---- the network ---- */

void harsh_create(uint64_t seed, struct network_plan plan)
{
    plan.profile = "mainnet";
    plan.recovery = true;
    plan.committee = HARSH_HOSTS;
    plan.parameters = harsh_parameters(plan.parameters ? plan.parameters : "");
    network_create(seed, plan);
    network_make_hosts();
    celestia.has_two_phases = true;
    celestia.retention_ms = harsh_number("window") * CELESTIA_BLOCK_MS;
    for (uint32_t i = 0; i < HARSH_HOSTS; i++)
        network.members[i]->options.coordinator.idle_ms =
            (uint32_t)(harsh_number("idle") * CELESTIA_BLOCK_MS);
}

static int expect_pruned(void *height, struct dsdn_error *error)
{
    const struct dsdn_primary_options options = {.url = CELESTIA_URL, .from = *(uint64_t *)height};
    enum dsdn_da_answer answer;
    struct dsdn_da_height block;
    struct dsdn_da *da;
    int rc = dsdn_primary_open(&options, &da, error);
    if (rc) return rc;
    (void)dsdn_da_next(da, 10 * SECOND, &block, &answer, NULL);
    dsdn_da_close(da);
    return answer == DSDN_DA_PRUNED ? DSDN_OK : dsdn_fail(error, DSDN_E_EXISTS, "it is not pruned");
}

void harsh_prune_through(uint64_t height)
{
    SIM_AWAIT(celestia.tail > height, 2 * harsh_number("window") * CELESTIA_BLOCK_MS);
    SIM_CHECK(!process_run(network.operator->machine, expect_pruned, &height, NULL),
              "Celestia does not refuse height %" PRIu64, height);
}

static int action_delegate(struct dsdn *client, void *member, struct dsdn_error *error)
{
    const struct dsdn_ev_delegated e = {.validator = ((struct daemon *)member)->key.public_key,
                                        .amount.units = DELEGATION};
    int rc = agent_begin(client, AGENT_WRITES, error);
    return rc ? rc : agent_end(client, agent_do(client, dsdn_EVENT_delegated, &e, error));
}

static bool is_past_checkpoint(const struct daemon *d)
{
    struct dsdn_declared newest;
    return daemon_live(d) && checkpoints_newest(&daemon_host(d)->checkpoints, &newest) && newest.sequence;
}

void harsh_start(void)
{
    network_start();
    for (uint32_t i = 0; i < HARSH_HOSTS; i++)
        SIM_CHECK(!user_run(network.operator, action_delegate, network.members[i], NULL), "cannot delegate");
    harsh_prune_through(celestia.height);
    harsh_prune_through(daemon_log(network.coordinator).start);
    for (uint32_t i = 0; i < HARSH_HOSTS; i++)
        SIM_AWAIT(is_past_checkpoint(network.members[i]), celestia.retention_ms);
}
