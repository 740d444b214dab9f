// Where export and the query commands write, and in which format.
#pragma once

#include <memory>
#include <string>

#include "tools/commands/arguments.h"
#include "tools/commands/session.h"
#include "tools/output/output_file.h"
#include "tools/output/row_printer.h"

namespace ashlar::tools {

inline constexpr CommandOption kGzipOption = {"--gzip", "", "compress, as the ending .gz does"};
inline constexpr CommandOption kNoGuardOption = {
    "--no-guard", "", "CSV: put no apostrophe before text that looks like a formula"};

// The format that --format names, or else the ending of `path`; JSON Lines if neither does.
//   kInvalidArgument  the ending promises a format that is not written, such as .xlsx.
Result<RowFormat> destination_format(const Arguments& arguments, const std::string& path);

// "-" is standard output. It is compressed with --gzip or the ending .gz. The ending .json makes an
// array of the lines. Errors are those of OutputFile::open(), and kInvalidArgument for gzip on a
// terminal.
Result<std::unique_ptr<OutputFile>> open_destination(const Session& session,
                                                     const Arguments& arguments,
                                                     const std::string& path);

}  // namespace ashlar::tools
