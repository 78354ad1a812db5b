/* opencl.c: the kernel for OpenCL 1.2 devices.  The library is loaded at run time, so building needs neither it nor its headers. */
#include "products/compute/runtimes/matrix/kernels.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

#define LIBRARY "libOpenCL.so.1"

/* A work item computes a tile of 4 x 4 entries.  The host pads the lines of both matrices with zeros to a multiple of 16 entries. */
enum { TILE = 4, LANES = 16, GROUP = 8, PLATFORMS_MAX = 16 };

/* With ROUNDS it computes one round of a GPU benchmark, and folds it into c as dsdn_bench_fold does. */
static const char source[] =
    "kernel void product(global const char16 *a, global const char16 *b, global uint *c, uint rows, uint steps, uint columns\n"
    "#ifdef ROUNDS\n"
    "    , global const char16 *masks, uint turn\n"
    "#endif\n"
    ")\n"
    "{\n"
    "    uint row = 4 * get_global_id(1), column = 4 * get_global_id(0);\n"
    "    if (row >= rows || column >= columns) return;\n"
    "    int4 sums[4][4] = {{0}};\n"
    "    for (uint k = 0; k < steps; k++) {\n"
    "        short16 y[4];\n"
    "#pragma unroll\n"
    "        for (uint j = 0; j < 4; j++) y[j] = convert_short16(b[min(column + j, columns - 1) * steps + k]);\n"
    "#pragma unroll\n"
    "        for (uint i = 0; i < 4; i++) {\n"
    "            char16 entries = a[min(row + i, rows - 1) * steps + k];\n"
    "#ifdef ROUNDS\n"
    "            entries ^= masks[turn * steps + k];\n"
    "#endif\n"
    "            short16 x = convert_short16(entries);\n"
    "#pragma unroll\n"
    "            for (uint j = 0; j < 4; j++) {\n"
    "                int16 terms = convert_int16(x) * convert_int16(y[j]);\n"
    "                int8 pairs = terms.even + terms.odd;\n"
    "                sums[i][j] += pairs.lo + pairs.hi;\n"
    "            }\n"
    "        }\n"
    "    }\n"
    "#pragma unroll\n"
    "    for (uint i = 0; i < 4; i++)\n"
    "#pragma unroll\n"
    "        for (uint j = 0; j < 4; j++) {\n"
    "            int4 sum = sums[i][j];\n"
    "            if (row + i >= rows || column + j >= columns) continue;\n"
    "            uint at = (row + i) * columns + column + j, value = sum.x + sum.y + sum.z + sum.w;\n"
    "#ifdef ROUNDS\n"
    "            value = (value + (turn ? c[at] : 0)) * 0x9E3779B1u;\n"
    "            value ^= value >> 15;\n"
    "#endif\n"
    "            c[at] = value;\n"
    "        }\n"
    "}\n";

/* ---- the part of the OpenCL interface that is used; all its objects are pointers ---- */

enum { CL_DEVICE_TYPE_GPU = 4, CL_MEM_READ_WRITE = 1, CL_MEM_READ_ONLY = 4, CL_MEM_COPY_HOST_PTR = 32 };
enum { CL_DEVICE_GLOBAL_MEM_SIZE = 0x101F };
#define CL_DEVICE_TYPE_ALL 0xFFFFFFFFu

#define FUNCTIONS(X)                                                                                                       \
    X(int32_t, GetPlatformIDs, uint32_t, void **, uint32_t *)                                                              \
    X(int32_t, GetDeviceIDs, void *, uint64_t, uint32_t, void **, uint32_t *)                                              \
    X(int32_t, GetDeviceInfo, void *, uint32_t, size_t, void *, size_t *)                                                  \
    X(void *, CreateContext, const intptr_t *, uint32_t, void **, void (*)(void), void *, int32_t *)                       \
    X(void *, CreateCommandQueue, void *, void *, uint64_t, int32_t *)                                                     \
    X(void *, CreateProgramWithSource, void *, uint32_t, const char **, const size_t *, int32_t *)                         \
    X(int32_t, BuildProgram, void *, uint32_t, void **, const char *, void (*)(void), void *)                              \
    X(void *, CreateKernel, void *, const char *, int32_t *)                                                               \
    X(void *, CreateBuffer, void *, uint64_t, size_t, void *, int32_t *)                                                   \
    X(int32_t, SetKernelArg, void *, uint32_t, size_t, const void *)                                                       \
    X(int32_t, EnqueueNDRangeKernel, void *, void *, uint32_t, const size_t *, const size_t *, const size_t *, uint32_t, void **, void **) \
    X(int32_t, EnqueueReadBuffer, void *, void *, uint32_t, size_t, size_t, void *, uint32_t, void **, void **)            \
    X(int32_t, ReleaseMemObject, void *)                                                                                   \
    X(int32_t, ReleaseKernel, void *)                                                                                      \
    X(int32_t, ReleaseProgram, void *)                                                                                     \
    X(int32_t, ReleaseCommandQueue, void *)                                                                                \
    X(int32_t, ReleaseContext, void *)

enum { BUFFER_A, BUFFER_B, BUFFER_C, BUFFER_MASKS, BUFFERS };
enum { ARGUMENT_SIDES = 3, ARGUMENT_MASKS = 6, ARGUMENT_ROUND };

struct opencl {
#define DECLARE(result, name, ...) result (*name)(__VA_ARGS__);
    FUNCTIONS(DECLARE)
    void *device, *context, *queue, *program, *kernel, *buffers[BUFFERS];
};

/* The library stays loaded: drivers start threads that cannot be stopped. */
static int load_library(struct opencl *cl, struct dsdn_error *error)
{
#define LOCATE(result, name, ...) {"cl" #name, offsetof(struct opencl, name)},
    static const struct {
        const char *name;
        size_t offset;
    } functions[] = {FUNCTIONS(LOCATE)};
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    if (!library) return dsdn_fail(error, DSDN_E_NOT_FOUND, "OpenCL is not installed: %s", dlerror());
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        void *address = dlsym(library, functions[i].name);
        if (!address) return dsdn_fail(error, DSDN_E_NOT_FOUND, LIBRARY " has no function %s", functions[i].name);
        memcpy((char *)cl + functions[i].offset, &address, sizeof address);
    }
    return DSDN_OK;
}

static int find_device(struct opencl *cl, struct dsdn_error *error)
{
    static const uint64_t types[] = {CL_DEVICE_TYPE_GPU, CL_DEVICE_TYPE_ALL};
    void *platforms[PLATFORMS_MAX];
    uint32_t cnt = 0;
    if (cl->GetPlatformIDs(PLATFORMS_MAX, platforms, &cnt)) cnt = 0;
    for (size_t type = 0; type < sizeof types / sizeof *types; type++)
        for (uint32_t i = 0; i < cnt && i < PLATFORMS_MAX; i++)
            if (!cl->GetDeviceIDs(platforms[i], types[type], 1, &cl->device, NULL)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "OpenCL found no device; install the driver of the GPU, or PoCL for the processor");
}

static int failed(const char *step, int32_t status, struct dsdn_error *error)
{
    return status ? dsdn_fail(error, DSDN_E_IO, "OpenCL failed with error %d while %s", status, step) : DSDN_OK;
}

static int build(struct opencl *cl, const char *options, struct dsdn_error *error)
{
    const char *text = source;
    int32_t status = 0;
    cl->context = cl->CreateContext(NULL, 1, &cl->device, NULL, NULL, &status);
    if (!status) cl->queue = cl->CreateCommandQueue(cl->context, cl->device, 0, &status);
    if (status) return failed("opening the device", status, error);
    cl->program = cl->CreateProgramWithSource(cl->context, 1, &text, NULL, &status);
    if (!status) status = cl->BuildProgram(cl->program, 1, &cl->device, options, NULL, NULL);
    if (!status) cl->kernel = cl->CreateKernel(cl->program, "product", &status);
    return failed("compiling the kernel", status, error);
}

static int upload(struct opencl *cl, int buffer, struct dsdn_view matrix, size_t inner, size_t stride, struct dsdn_error *error)
{
    size_t lines = matrix.len / inner;
    int32_t status = 0;
    uint8_t *padded = calloc(lines, stride);
    if (!padded) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to multiply matrices");
    for (size_t i = 0; i < lines; i++) memcpy(padded + i * stride, matrix.bytes + i * inner, inner);
    cl->buffers[buffer] = cl->CreateBuffer(cl->context, CL_MEM_READ_ONLY | CL_MEM_COPY_HOST_PTR, lines * stride, padded, &status);
    free(padded);
    return failed("copying a matrix to the device", status, error);
}

static size_t work_items(uint32_t side)
{
    return ((size_t)side + TILE * GROUP - 1) / (TILE * GROUP) * GROUP;
}

static int set_arguments(struct opencl *cl, const struct dsdn_product *p, const struct dsdn_rounds *rounds, struct dsdn_error *error)
{
    const uint32_t steps = (p->inner + LANES - 1) / LANES, sides[] = {p->rows, steps, p->columns};
    int32_t status = 0;
    int rc = upload(cl, BUFFER_A, p->a, p->inner, (size_t)steps * LANES, error);
    if (!rc) rc = upload(cl, BUFFER_B, p->b_transposed, p->inner, (size_t)steps * LANES, error);
    if (!rc && rounds) rc = upload(cl, BUFFER_MASKS, rounds->masks, p->inner, (size_t)steps * LANES, error);
    if (rc) return rc;
    cl->buffers[BUFFER_C] = cl->CreateBuffer(cl->context, CL_MEM_READ_WRITE, dsdn_product_bytes(p), NULL, &status);
    for (uint32_t i = 0; i <= BUFFER_C && !status; i++) status = cl->SetKernelArg(cl->kernel, i, sizeof *cl->buffers, &cl->buffers[i]);
    for (uint32_t i = 0; i < 3 && !status; i++) status = cl->SetKernelArg(cl->kernel, ARGUMENT_SIDES + i, sizeof *sides, &sides[i]);
    if (!status && rounds) status = cl->SetKernelArg(cl->kernel, ARGUMENT_MASKS, sizeof *cl->buffers, &cl->buffers[BUFFER_MASKS]);
    return failed("preparing the kernel", status, error);
}

/* Computes `rows` rows from `first` on, waits for that, and reads the first `len` bytes of the result. */
static int multiply(struct opencl *cl, const struct dsdn_product *p, uint32_t first, uint32_t rows, uint8_t *c, size_t len,
                    struct dsdn_error *error)
{
    const size_t offset[] = {0, first / TILE}, items[] = {work_items(p->columns), work_items(rows)}, group[] = {GROUP, GROUP};
    int32_t status = cl->EnqueueNDRangeKernel(cl->queue, cl->kernel, 2, offset, items, group, 0, NULL, NULL);
    if (!status) status = cl->EnqueueReadBuffer(cl->queue, cl->buffers[BUFFER_C], true, 0, len, c, 0, NULL, NULL);
    return failed("multiplying", status, error);
}

static uint64_t ticks_ms(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* A round is computed in bands of rows, so that a slow device is found out while there is time for the basic benchmark. */
static int multiply_rounds(struct opencl *cl, const struct dsdn_product *p, const struct dsdn_rounds *rounds, uint8_t *c,
                           struct dsdn_error *error)
{
    enum { BAND = 512, TRIAL_PARTS = 10 };
    const uint32_t bands = (p->rows + BAND - 1) / BAND, total = bands * (uint32_t)(rounds->masks.len / p->inner);
    const uint64_t start_ms = ticks_ms();
    int rc = DSDN_OK;
    for (uint32_t done = 0; done < total && !rc; done++) {
        uint64_t used_ms = ticks_ms() - start_ms, expected_ms = done ? used_ms * total / done : 0;
        if (rounds->allowed_ms && used_ms > rounds->allowed_ms / TRIAL_PARTS && expected_ms > rounds->allowed_ms)
            return dsdn_fail(error, DSDN_E_IO, "the OpenCL device would need %llu ms, and has %llu", (unsigned long long)expected_ms,
                             (unsigned long long)rounds->allowed_ms);
        uint32_t round = done / bands;
        rc = failed("starting a round", cl->SetKernelArg(cl->kernel, ARGUMENT_ROUND, sizeof round, &round), error);
        if (!rc) rc = multiply(cl, p, done % bands * BAND, BAND, c, done + 1 == total ? dsdn_product_bytes(p) : 1, error);
    }
    return rc;
}

/* `rounds` is NULL for a plain product. */
static int run(const struct dsdn_product *p, const struct dsdn_rounds *rounds, uint8_t *c, struct dsdn_error *error)
{
    struct opencl cl = {.device = NULL};
    int rc = load_library(&cl, error);
    if (!rc) rc = find_device(&cl, error);
    if (!rc) rc = build(&cl, rounds ? "-w -DROUNDS" : "-w", error);
    if (!rc) rc = set_arguments(&cl, p, rounds, error);
    if (!rc) rc = rounds ? multiply_rounds(&cl, p, rounds, c, error) : multiply(&cl, p, 0, p->rows, c, dsdn_product_bytes(p), error);
    for (int i = 0; i < BUFFERS; i++)
        if (cl.buffers[i]) cl.ReleaseMemObject(cl.buffers[i]);
    if (cl.kernel) cl.ReleaseKernel(cl.kernel);
    if (cl.program) cl.ReleaseProgram(cl.program);
    if (cl.queue) cl.ReleaseCommandQueue(cl.queue);
    if (cl.context) cl.ReleaseContext(cl.context);
    return rc;
}

int dsdn_product_opencl(const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error)
{
    return run(p, NULL, c, error);
}

int dsdn_product_rounds(const struct dsdn_product *p, const struct dsdn_rounds *rounds, uint8_t *c, struct dsdn_error *error)
{
    int rc = dsdn_product_validate(p, error);
    return rc ? rc : run(p, rounds, c, error);
}

int dsdn_opencl_memory(uint64_t *bytes, struct dsdn_error *error)
{
    struct opencl cl = {.device = NULL};
    int rc = load_library(&cl, error);
    if (!rc) rc = find_device(&cl, error);
    if (rc) return rc;
    return failed("reading the size of the memory", cl.GetDeviceInfo(cl.device, CL_DEVICE_GLOBAL_MEM_SIZE, sizeof *bytes, bytes, NULL), error);
}
