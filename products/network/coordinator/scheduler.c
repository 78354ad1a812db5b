#include "products/network/coordinator/scheduler.h"

#include "log/hash.h"
#include "sinks/schedule/schedule.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { REPORT_MAX = 2048, FILE_MAX = 2 * REPORT_MAX, PATH_LEN = 4200, MOCK_CORES = 16, MOCK_MEMORY_GB = 64 };

#define VALUE_MAX  1e12
#define WEIGHT_MAX 1e6
#define WEIGHTS    "weights"
#define DUMP_FLAGS (JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(15))

static const char *const stat_names[DSDN_STAT_CNT] = {"cpu_free", "ram_free_mb", "gpu_free", "latency_ms",
                                                      "io_pressure"};
static const char *const weight_names[DSDN_STAT_CNT] = {"w_cpu", "w_ram", "w_gpu", "w_latency", "w_io"};

static int index_of(const char *const *names, const char *name)
{
    for (int i = 0; i < DSDN_STAT_CNT; i++)
        if (strcmp(names[i], name) == 0) return i;
    return -1;
}

/* Overwrites the values that the object has. */
static void read_values(const json_t *object, const char *const *names, double *values)
{
    for (int i = 0; i < DSDN_STAT_CNT; i++) {
        const json_t *value = json_object_get(object, names[i]);
        if (json_is_number(value)) values[i] = json_number_value(value);
    }
}

static bool check_number(struct dsdn_request *r, const char *name, const json_t *value, double max)
{
    char detail[120];
    if (json_is_number(value) && json_number_value(value) >= 0 && json_number_value(value) <= max) return true;
    snprintf(detail, sizeof detail, "%s must be a number from 0 to %.0f", name, max);
    api_refuse(r, API_OUT_OF_RANGE, detail);
    return false;
}

/* ---- files ---- */

/* Returns the document, or JSON null if there is none or it is damaged.  Each file is read once. */
static const json_t *load(struct api *a, const char *name)
{
    char path[PATH_LEN];
    if (!a->scheduler) a->scheduler = json_object();
    if (!json_object_get(a->scheduler, name)) {
        snprintf(path, sizeof path, "%.4000s/scheduler/%s.json", a->c->seq.options->host.data, name);
        json_t *document = json_load_file(path, 0, NULL);
        json_object_set_new(a->scheduler, name, document ? document : json_null());
    }
    return json_object_get(a->scheduler, name);
}

static int write_document(const char *data, const char *name, const json_t *document, struct dsdn_error *error)
{
    char path[PATH_LEN], text[FILE_MAX];
    size_t len = document ? json_dumpb(document, text, sizeof text, DUMP_FLAGS) : 0;
    if (!len || len > sizeof text) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    snprintf(path, sizeof path, "%.4000s/scheduler", data);
    if (mkdir(path, 0700) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "creating %s", path);
    int rc = dsdn_io_sync_dir(&dsdn_io_system, data, error);
    snprintf(path, sizeof path, "%.4000s/scheduler/%s.json", data, name);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, text, len, error);
}

/* Takes ownership of the document, which is NULL if memory ran out. */
static bool save(struct api *a, struct dsdn_request *r, const char *name, json_t *document)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = write_document(a->c->seq.options->host.data, name, document, &why);
    json_decref(document);
    json_object_del(a->scheduler, name);
    if (rc) api_refuse(r, API_UNAVAILABLE, why.message);
    return !rc;
}

static void put_json(struct dsdn_text *t, const char *key, const json_t *value)
{
    char text[FILE_MAX];
    size_t len = value ? json_dumpb(value, text, sizeof text, DUMP_FLAGS) : 0;
    dsdn_text_key(t, key);
    if (!len || len > sizeof text) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_put(t, text, len);
    t->after_key = false;
    t->comma = true;
}

static void put_real(struct dsdn_text *t, const char *key, double number)
{
    json_t *value = json_real(number);
    put_json(t, key, value);
    json_decref(value);
}

/* ---- reports ---- */

static json_t *report_of(const json_t *body)
{
    json_t *report = json_deep_copy(body);
    json_object_del(report, "bundle");
    return report;
}

bool scheduler_check_report(struct dsdn_request *r, json_t *body)
{
    for (int i = 0; i < DSDN_STAT_CNT; i++) {
        const json_t *value = json_object_get(body, stat_names[i]);
        if (value && !check_number(r, stat_names[i], value, VALUE_MAX)) return false;
    }
    json_t *report = report_of(body);
    bool fits = json_dumpb(report, NULL, 0, DUMP_FLAGS) <= REPORT_MAX;
    json_decref(report);
    if (!fits) api_refuse(r, API_OUT_OF_RANGE, "a node's statistics may take at most 2048 bytes of JSON");
    return fits;
}

bool scheduler_save_report(struct api *a, struct dsdn_request *r, const uint8_t node[32], json_t *body)
{
    char name[65];
    if (json_object_size(body) == (json_object_get(body, "bundle") != NULL)) return true;
    dsdn_hex_encode(node, 32, name);
    return save(a, r, name,
                json_pack("{s:o,s:I}", "stats", report_of(body), "time_ms", (json_int_t)clock_time()));
}

static const json_t *report_member(struct api *a, const uint8_t node[32], const char *member)
{
    char name[65];
    dsdn_hex_encode(node, 32, name);
    return json_object_get(load(a, name), member);
}

void scheduler_put_report(struct api *a, struct dsdn_text *t, const uint8_t node[32])
{
    put_json(t, "stats", report_member(a, node, "stats"));
    put_json(t, "stats_ms", report_member(a, node, "time_ms"));
}

/* ---- weights ---- */

static void read_weights(struct api *a, double *weights)
{
    for (int i = 0; i < DSDN_STAT_CNT; i++) weights[i] = 1;
    read_values(load(a, WEIGHTS), weight_names, weights);
}

static bool check_weights(struct dsdn_request *r, json_t *body)
{
    char detail[200];
    for (void *at = json_object_iter(body); at; at = json_object_iter_next(body, at)) {
        const char *name = json_object_iter_key(at);
        if (index_of(weight_names, name) < 0) {
            snprintf(detail, sizeof detail,
                     "unknown weight \"%.60s\"; the weights are w_cpu, w_ram, w_gpu, w_latency and w_io", name);
            api_refuse(r, API_MALFORMED, detail);
            return false;
        }
        if (!check_number(r, name, json_object_iter_value(at), WEIGHT_MAX)) return false;
    }
    return true;
}

void scheduler_configure(struct api *a, struct dsdn_request *r, json_t *body)
{
    double weights[DSDN_STAT_CNT];
    struct dsdn_text t;
    if (!check_weights(r, body)) return;
    read_weights(a, weights);
    read_values(body, weight_names, weights);
    if (json_object_size(body)) {
        if (!dsdn_request_is_admin(r)) {
            api_refuse(r, API_NOT_LOCAL, "change the weights from the coordinator's own host, or see --admin-from");
            return;
        }
        json_t *document = json_object();
        for (int i = 0; i < DSDN_STAT_CNT; i++) json_object_set_new(document, weight_names[i], json_real(weights[i]));
        if (!save(a, r, WEIGHTS, document)) return;
    }
    api_begin(a, &t);
    for (int i = 0; i < DSDN_STAT_CNT; i++) put_real(&t, weight_names[i], weights[i]);
    api_details(&t);
    api_put_bool(&t, "recorded", false);
    api_end(a, r, 200, &t);
}

/* ---- choosing ---- */

static void stats_of(void *self, const uint8_t node[32], double values[DSDN_STAT_CNT])
{
    read_values(report_member(self, node, "stats"), stat_names, values);
}

void scheduler_answer(struct api *a, struct dsdn_request *r, const char *id, uint64_t cpu, uint64_t memory_gb,
                      uint64_t disk_gb)
{
    const struct dsdn_state *s = api_state(a);
    struct dsdn_schedule request = {.state = s,
                                    .time_ms = clock_time(),
                                    .cpu = cpu,
                                    .memory_gb = memory_gb,
                                    .disk_gb = disk_gb,
                                    .assumed_cpu = a->mock ? MOCK_CORES : 0,
                                    .assumed_memory_gb = a->mock ? MOCK_MEMORY_GB : 0,
                                    .stats = stats_of,
                                    .self = a};
    struct dsdn_text t;
    dsdn_tagged("dsdn/job/1", id, strlen(id), request.workload);
    read_weights(a, request.weights);
    struct dsdn_scheduled chosen = dsdn_schedule_choose(&request);
    if (chosen.node == DSDN_NO_ROW) {
        api_refuse(r, API_NO_ELIGIBLE_NODE,
                   chosen.checked ? "no active node is known to have that many free cores and that much memory and disk"
                                  : "no active node has that much free disk");
        return;
    }
    const struct dsdn_row_node *n = dsdn_node_at(s, chosen.node);
    api_begin(a, &t);
    api_put_text(&t, "id", id);
    dsdn_text_key(&t, "node");
    dsdn_text_bytes(&t, n->label, n->label_len);
    api_put_hex(&t, "node_id", n->id);
    if (!chosen.checked)
        api_put_text(&t, "warning", "cpu and mem were not checked: no node has reported both (POST /node/{id}/stats)");
    api_details(&t);
    api_put(&t, "cpu", cpu);
    api_put(&t, "mem", memory_gb);
    api_put(&t, "disk", disk_gb);
    api_put_text(&t, "judged_by", chosen.checked ? "cpu, mem, disk" : "disk");
    if (chosen.reported) put_real(&t, "score", chosen.score);
    if (chosen.planned != DSDN_NO_ROW) api_put_hex(&t, "protocol_node_id", dsdn_node_at(s, chosen.planned)->id);
    api_put_bool(&t, "recorded", false);
    api_behind_row(a, n->id);
    api_end(a, r, 200, &t);
}
