// The rows of the options about the archive of the AOF.
#include <array>

#include "config/archive_checks.h"
#include "config/durations.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr std::array<Bytes, 3> kAddressings = {"auto", "path", "virtual"};
constexpr std::array<Bytes, 4> kEncryptions = {"default", "aes256", "kms", "kms-dsse"};

template <int64_t kLeastMs, int64_t kMostMs>
std::string check_duration(std::string& text) {
  if (parse_duration_ms(text, kMostMs).value_or(0) >= kLeastMs) return {};
  return "argument must be a duration from " + duration_text(kLeastMs) + " to " +
         duration_text(kMostMs);
}

// "30" or "1M" may be meant as a month, and would delete nearly all of the archive.
std::string check_archive_keep(std::string& text) {
  if (text.empty() || Bytes("smhd").find(text.back()) == Bytes::npos)
    return "argument must be a duration with the unit s, m, h or d, such as 30d";
  return check_duration<1000, 36'500 * kDayMs>(text);
}

const Option kArchiveTable[] = {
    {.name = "archive-url",
     .field = &Options::archive_url,
     .ours = true,
     .check = check_archive_url,
     .doc = "Where a master archives its AOF: s3://bucket/prefix, or a directory; empty: nowhere."},
    {.name = "archive-keep",
     .field = &Options::archive_keep,
     .runtime = Runtime::kShared,
     .ours = true,
     .check = check_archive_keep,
     .doc = "How far back the archive can restore, such as 12h or 30d."},
    {.name = "archive-interval",
     .field = &Options::archive_interval,
     .runtime = Runtime::kShared,
     .ours = true,
     .check = check_duration<100, kDayMs>,
     .doc = "How long a change may wait before it is sent to the archive."},
    {.name = "archive-endpoint",
     .field = &Options::archive_endpoint,
     .ours = true,
     .check = check_archive_endpoint,
     .doc = "The URL of the S3 service; empty: AWS_ENDPOINT_URL, or else Amazon's."},
    {.name = "archive-region",
     .field = &Options::archive_region,
     .ours = true,
     .check = check_archive_region,
     .doc = "The bucket's region; empty: AWS_REGION, or else us-east-1."},
    {.name = "archive-addressing",
     .field = &Options::archive_addressing,
     .names = kAddressings,
     .ours = true,
     .doc = "Where requests name the bucket. path: in the path; virtual: in the host name; auto: "
            "virtual only for Amazon's endpoint."},
    {.name = "archive-encryption",
     .field = &Options::archive_encryption,
     .names = kEncryptions,
     .ours = true,
     .doc = "The server-side encryption that each upload asks for; default: that of the bucket."},
    {.name = "archive-kms-key",
     .field = &Options::archive_kms_key,
     .ours = true,
     .check = check_archive_kms_key,
     .doc = "The id or ARN of the key for archive-encryption kms; empty: Amazon's own key."},
    {.name = "archive-credentials-file",
     .field = &Options::archive_credentials_file,
     .ours = true,
     .check = check_absolute_path,
     .doc = "A file in the format of ~/.aws/credentials; empty: use AWS's environment variables."},
    {.name = "archive-instance-role",
     .field = &Options::archive_instance_role,
     .ours = true,
     .doc = "Get the archive's credentials from the metadata service of EC2."},
    {.name = "archive-ca-file",
     .field = &Options::archive_ca_file,
     .ours = true,
     .check = check_absolute_path,
     .doc = "The certificate authorities that the archive trusts, in place of the system's."},
};

}  // namespace

std::span<const Option> archive_rows() { return kArchiveTable; }

}  // namespace cobnut
