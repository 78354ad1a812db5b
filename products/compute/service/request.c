#include "products/compute/service/request.h"

#include "products/storage/buckets/bytes.h"

const char *service_role_name(enum service_role role)
{
    static const char *const names[SERVICE_ROLE_CNT] = {"ended",    "preparing", "standby", "claiming",
                                                        "starting", "serving",   "cut off", "leaving"};
    return names[role];
}

const char *synced_place_name(enum synced_place place)
{
    static const char *const names[SYNCED_PLACE_CNT] = {"unknown", "nothing", "standby", "alone", "bucket"};
    return names[place];
}

/* The term of a standby is not compared, so that it cannot make a gateway abandon the only node that serves.
 */
int service_choose(const struct service_probe *probes, size_t cnt)
{
    int best = -1;
    for (size_t i = 0; i < cnt; i++)
        if (service_is_active(probes[i].role) && (best < 0 || probes[i].term > probes[best].term))
            best = (int)i;
    return best;
}

void service_probe_encode(const struct service_probe *probe, uint8_t out[SERVICE_PROBE_LEN])
{
    bytes_put_number(&out, probe->role, 1);
    bytes_put_number(&out, probe->faulty, 1);
    bytes_put_number(&out, probe->term, 8);
    bytes_put_number(&out, probe->generation, 8);
}

bool service_probe_decode(struct dsdn_view bytes, struct service_probe *probe)
{
    if (bytes.len < SERVICE_PROBE_LEN || bytes.bytes[0] >= SERVICE_ROLE_CNT) return false;
    *probe = (struct service_probe){.role = (enum service_role)bytes.bytes[0],
                                    .faulty = bytes.bytes[1],
                                    .term = dsdn_load64(bytes.bytes + 2),
                                    .generation = dsdn_load64(bytes.bytes + 10)};
    return true;
}

void service_loss_put(uint8_t **out, const struct service_loss *loss)
{
    const uint64_t numbers[] = {loss->term, loss->from_ms, loss->until_ms};
    bytes_put(out, numbers, sizeof numbers);
    bytes_put(out, loss->node, 32);
    bytes_put_number(out, loss->returned, 1);
}

void service_loss_get(struct bytes_in *in, struct service_loss *loss)
{
    loss->term = bytes_get_number(in, 8);
    loss->from_ms = bytes_get_number(in, 8);
    loss->until_ms = bytes_get_number(in, 8);
    bytes_get(in, loss->node, 32);
    loss->returned = bytes_get_number(in, 1);
    loss->is_whole = false;
}

static void put_text(uint8_t **out, const char text[SERVICE_TEXT_CAP])
{
    size_t len = strnlen(text, SERVICE_TEXT_CAP - 1);
    bytes_put_number(out, len, 2);
    bytes_put(out, text, len);
}

static void get_text(struct bytes_in *in, char text[SERVICE_TEXT_CAP])
{
    size_t len = bytes_get_number(in, 2), i = 0;
    const uint8_t *from = bytes_take(in, len);
    for (; from && i < len && i < SERVICE_TEXT_CAP - 1; i++)
        text[i] = (char)(from[i] >= ' ' && from[i] <= '~' ? from[i] : '?');
    text[i] = 0;
}

size_t service_status_encode(const struct service_status *s, uint8_t out[SERVICE_STATUS_MAX])
{
    const uint64_t numbers[] = {s->running,  s->failed,     s->started_ms, s->crashes,
                                s->saved_ms, s->data_bytes, s->balance,    s->funded_ms};
    uint8_t *at = out + SERVICE_PROBE_LEN;
    service_probe_encode(&s->probe, out);
    bytes_put(&at, numbers, sizeof numbers);
    bytes_put_number(&at, s->saving, 1);
    bytes_put_number(&at, s->has_standby, 1);
    put_text(&at, s->waiting);
    put_text(&at, s->failure);
    put_text(&at, s->save_failure);
    put_text(&at, s->unhealthy);
    bytes_put_number(&at, s->copied_ms, 8);
    service_loss_put(&at, &s->loss);
    put_text(&at, s->lock_failure);
    bytes_put_number(&at, s->synced, 1);
    bytes_put_number(&at, s->is_outdated, 1);
    bytes_put_number(&at, s->awaits_owner, 1);
    bytes_put_number(&at, s->changes_ms, 8);
    put_text(&at, s->unsafe);
    return (size_t)(at - out);
}

bool service_status_decode(struct dsdn_view bytes, struct service_status *s)
{
    uint64_t *const numbers[] = {&s->running,  &s->failed,     &s->started_ms, &s->crashes,
                                 &s->saved_ms, &s->data_bytes, &s->balance,    &s->funded_ms};
    if (!service_probe_decode(bytes, &s->probe)) return false;
    struct bytes_in in = {bytes.bytes + SERVICE_PROBE_LEN, bytes.bytes + bytes.len, false};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) *numbers[i] = bytes_get_number(&in, 8);
    s->saving = bytes_get_number(&in, 1);
    s->has_standby = bytes_get_number(&in, 1);
    get_text(&in, s->waiting);
    get_text(&in, s->failure);
    get_text(&in, s->save_failure);
    get_text(&in, s->unhealthy);
    s->copied_ms = bytes_get_number(&in, 8);
    service_loss_get(&in, &s->loss);
    s->lock_failure[0] = 0;
    if (in.at != in.end) get_text(&in, s->lock_failure);
    const bool is_old = in.at == in.end;
    s->synced = is_old ? SYNCED_UNKNOWN : synced_place_of(bytes_get_number(&in, 1));
    s->is_outdated = !is_old && bytes_get_number(&in, 1);
    s->awaits_owner = !is_old && bytes_get_number(&in, 1);
    s->changes_ms = is_old ? 0 : bytes_get_number(&in, 8);
    if (is_old)
        strcpy(s->unsafe, "its active node runs release 0.5.0 or an earlier one, which does not wait for the standby");
    else
        get_text(&in, s->unsafe);
    return !in.failed;
}
