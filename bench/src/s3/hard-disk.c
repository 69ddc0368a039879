// A model of a 7,200 rpm disk, as a FUSE file to put under a loop device: hard-disk MOUNT_FILE BACKING_FILE hard|cloud
//
// It has one head and transfers 180 MB/s. A read elsewhere costs a seek. Writes go to the disk's cache; a flush costs
// half a turn, and a short seek for each separate place among them. Reads are not reordered.
//
// `cloud` models a network volume instead: each read or write takes 1 ms, up to 64 run at once, and a flush is free.
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const double BYTES_PER_MS = 180e3, SEEK_MS = 8, SHORT_SEEK_MS = 3, HALF_TURN_MS = 4.2, CLOUD_MS = 1;
enum { PLACE_BYTES = 1 << 20, PLACES_MAX = 128 };

static int backing;
static off_t head;
// The places that have been written since the last flush.
static off_t dirty[PLACES_MAX];
static int places;

static double now_ms(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

// Short times add up until they are worth a sleep.
static void spend(double ms) {
  static double free_at;
  double now = now_ms();
  free_at = (free_at > now - 1 ? free_at : now) + ms;
  if (free_at > now + 0.5) usleep((free_at - now) * 1e3);
}

static int or_errno(ssize_t result) { return result < 0 ? -errno : result; }

static int flush(const char *path, int data, struct fuse_file_info *file) {
  if (places == 0) return 0;
  spend(HALF_TURN_MS + SHORT_SEEK_MS * places);
  head = dirty[places - 1];
  places = 0;
  return 0;
}

static int write_at(const char *path, const char *bytes, size_t length, off_t at, struct fuse_file_info *file) {
  if (places == PLACES_MAX) flush(path, 0, file);
  int place = 0;
  while (place < places && llabs(dirty[place] - at) > PLACE_BYTES) place++;
  if (place == places) places++;
  dirty[place] = at + length;
  spend(length / BYTES_PER_MS);
  return or_errno(pwrite(backing, bytes, length, at));
}

static int read_at(const char *path, char *bytes, size_t length, off_t at, struct fuse_file_info *file) {
  spend(length / BYTES_PER_MS + (llabs(at - head) > PLACE_BYTES ? SEEK_MS : 0));
  head = at + length;
  return or_errno(pread(backing, bytes, length, at));
}

// The real disk's time counts towards the modelled one.
static int after_round_trip(double since, int result) {
  double left = since + CLOUD_MS - now_ms();
  if (left > 0) usleep(left * 1e3);
  return result;
}

static int cloud_read(const char *path, char *bytes, size_t length, off_t at, struct fuse_file_info *file) {
  double since = now_ms();
  return after_round_trip(since, or_errno(pread(backing, bytes, length, at)));
}

static int cloud_write(const char *path, const char *bytes, size_t length, off_t at, struct fuse_file_info *file) {
  double since = now_ms();
  return after_round_trip(since, or_errno(pwrite(backing, bytes, length, at)));
}

// By default, the kernel sends only 12 requests at once.
static void *cloud_init(struct fuse_conn_info *connection, struct fuse_config *config) {
  connection->max_background = connection->congestion_threshold = 64;
  return NULL;
}

static int attributes(const char *path, struct stat *status, struct fuse_file_info *file) {
  return or_errno(fstat(backing, status));
}

static int open_uncached(const char *path, struct fuse_file_info *file) {
  file->direct_io = 1;
  return 0;
}

// Returns once the file is mounted. A background process serves it until it is unmounted and closed.
int main(int count, char **words) {
  if (count != 4 || (backing = open(words[2], O_RDWR)) < 0) return 2;
  struct fuse_operations operations = {
      .getattr = attributes, .open = open_uncached, .read = read_at, .write = write_at, .fsync = flush};
  int is_cloud = strcmp(words[3], "cloud") == 0;
  if (is_cloud) operations.read = cloud_read, operations.write = cloud_write, operations.init = cloud_init;
  char *arguments[] = {words[0], is_cloud ? "-omax_threads=64" : "-s", words[1], NULL};
  return fuse_main(3, arguments, &operations, NULL);
}
