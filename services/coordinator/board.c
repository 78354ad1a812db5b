#include "services/coordinator/board.h"

#include "services/coordinator/node_health.h"

static void live(void *self, struct dashboard_live *l)
{
    const struct board *b = self;
    const struct health *health = &b->coordinator->health;
    struct dsdn_follow_status status;
    dsdn_follow_status(b->coordinator->follow, &status);
    l->settled = status.settled;
    if (status.complete != DSDN_HEIGHT_NONE) l->height = status.complete;
    if (health->head) {
        l->head = health->head;
        l->head_age_ms = coordinator_ticks() - health->head_ms;
    }
    if (health->code) l->trouble = health->message;
}

static void nodes(void *self, struct dsdn_text *t)
{
    const struct board *b = self;
    node_health_list(b->coordinator, t);
}

int board_open(struct board *b, const struct coordinator *c, uv_loop_t *loop, struct dsdn_error *error)
{
    *b = (struct board){.coordinator = c, .log = {.path = c->follow_dir}};
    struct dashboard_options options = {.loop = loop,
                                        .network = c->genesis.event.network_id,
                                        .log = directory_log(&b->log),
                                        .live = live,
                                        .nodes = nodes,
                                        .self = b};
    return dashboard_open(&options, &b->dashboard, error);
}

void board_close(struct board *b)
{
    dashboard_close(b->dashboard);
    b->dashboard = NULL;
}
