<#
.SYNOPSIS
Installs or updates djdns on Windows: downloads the program, verifies its checksum, and adds it to the user's PATH and Start menu.

.PARAMETER Source
The address or directory with the files of a release. The default is the release that published this script, or else the
script's directory.

.PARAMETER To
The directory for djdns.exe. The default is %LOCALAPPDATA%\Programs\djdns.

.PARAMETER NoPath
Leaves PATH as it is.

.PARAMETER NoMenu
Adds nothing to the Start menu.

.EXAMPLE
powershell -ExecutionPolicy Bypass -File install.ps1
#>
param([string]$Source, [string]$To, [switch]$NoPath, [switch]$NoMenu)

# Written for Windows PowerShell 5.1, which is part of Windows 10 and 11. `irm ... | iex` runs it in the user's own session, so it
# never calls `exit`, and keeps its settings in this block. A truncated block does not parse, and changes nothing.
& {
    # `packaging/build --address` writes the address of a release here.
    $published = ''
    $name = 'djdns-windows-x86_64.exe'
    $ErrorActionPreference = 'Stop'
    # The progress bar makes downloads many times slower.
    $ProgressPreference = 'SilentlyContinue'

    function Get-FullPath($path) { $ExecutionContext.SessionState.Path.GetUnresolvedProviderPathFromPSPath($path) }

    function Get-ReleaseFile($file, $path) {
        try {
            if ($Source -match '^https?://') {
                # -OutFile would take brackets in a path for wildcards.
                $bytes = (Invoke-WebRequest -UseBasicParsing -TimeoutSec 600 -Uri "$Source/$file").RawContentStream.ToArray()
            } else {
                $bytes = [IO.File]::ReadAllBytes([IO.Path]::Combine((Get-FullPath $Source), $file))
            }
        } catch {
            throw "Cannot get $Source/$file, so nothing was installed. $($_.Exception.Message)"
        }
        [IO.File]::WriteAllBytes($path, $bytes)
    }

    # Get-FileHash is missing when Windows PowerShell inherits the module path of PowerShell 7.
    function Get-Sha256($path) {
        [BitConverter]::ToString([Security.Cryptography.SHA256]::Create().ComputeHash([IO.File]::ReadAllBytes($path))) -replace '-'
    }

    function Get-ProgramVersion($path) {
        try { $version = & $path --version } catch { $version = $null }
        if (-not $version -or $LASTEXITCODE -ne 0) {
            throw ("$name does not run here, so nothing was installed. It needs Windows 10 or 11 on x86-64, or Windows 11 on ARM. " +
                'Smart App Control and virus scanners can also block an unsigned program.')
        }
        $version
    }

    # Windows cannot overwrite or delete a running program, but it can rename it.
    function Move-Program($new, $program) {
        $old = "$program.$([Guid]::NewGuid().ToString('N')).old"
        if ([IO.File]::Exists($program)) { [IO.File]::Move($program, $old) }
        try {
            # A virus scanner may hold the new file open for a moment.
            foreach ($attempt in 1..20) {
                try { [IO.File]::Move($new, $program); break } catch { if ($attempt -eq 20) { throw } }
                Start-Sleep -Milliseconds 250
            }
        } catch {
            if ([IO.File]::Exists($old)) { [IO.File]::Move($old, $program) }
            throw "Cannot replace $program. $($_.Exception.Message)"
        }
        # A copy that still runs is deleted by the next update.
        foreach ($file in [IO.Directory]::GetFiles($To, 'djdns.exe.*.old')) {
            Remove-Item -LiteralPath $file -ErrorAction SilentlyContinue
        }
    }

    # The exit code 4 means that no daemon runs.
    function Restart-Daemon($program) {
        # Otherwise the first line on standard error would end the script.
        $ErrorActionPreference = 'Continue'
        $said = & $program serve --restart 2>&1 | ForEach-Object { "$_" }
        if ($LASTEXITCODE -eq 4) { return }
        $said | ForEach-Object { Write-Host $_ }
        if ($LASTEXITCODE -ne 0) { Write-Host 'The daemon was not restarted. To try again, run `djdns serve --restart`.' }
    }

    function Add-ToPath {
        # [Environment]::SetEnvironmentVariable would expand the %VARIABLES% in the user's PATH permanently.
        $key = [Microsoft.Win32.Registry]::CurrentUser.CreateSubKey('Environment')
        try {
            $entries = @($key.GetValue('Path', '', 'DoNotExpandEnvironmentNames') -split ';' | Where-Object { $_ })
            if (@($entries | ForEach-Object { [Environment]::ExpandEnvironmentVariables($_).TrimEnd('\') }) -notcontains $To) {
                $key.SetValue('Path', (($entries + $To) -join ';'), 'ExpandString')
                # Deleting a variable makes Explorer read the environment again.
                [Environment]::SetEnvironmentVariable('DJDNS_INSTALL', [NullString]::Value, 'User')
                Write-Host "Added $To to your PATH. Open a new terminal to use the command ``djdns``."
            }
        } finally {
            $key.Close()
        }
        if (($env:Path -split ';') -notcontains $To) { $env:Path = "$env:Path;$To" }
    }

    if (-not $Source) { $Source = $published }
    if (-not $Source -and $PSScriptRoot -and [IO.File]::Exists("$PSScriptRoot/SHA256SUMS")) { $Source = $PSScriptRoot }
    if (-not $Source) {
        throw 'This copy of the script has no download address. Give the address or directory of a release with -Source.'
    }
    if ($Source -match '^https?://') { $Source = $Source.TrimEnd('/') }
    if ($Source -match '^http://') { Write-Warning 'Over http, the checksum detects damage but not an attacker on the network.' }
    # Older versions of .NET do not offer TLS 1.2. The value 0 leaves the choice to Windows.
    if ([int][Net.ServicePointManager]::SecurityProtocol -ne 0) {
        [Net.ServicePointManager]::SecurityProtocol = [Net.ServicePointManager]::SecurityProtocol -bor [Net.SecurityProtocolType]::Tls12
    }

    if (-not $To -and -not $env:LOCALAPPDATA) { throw '%LOCALAPPDATA% is not set. Choose a directory with -To.' }
    if (-not $To) { $To = [IO.Path]::Combine($env:LOCALAPPDATA, 'Programs', 'djdns') }
    $To = (Get-FullPath $To) -replace '(?<=[^:])[\\/]+$'
    if ($To.Contains(';') -and -not $NoPath) { throw 'PATH cannot hold a directory with a semicolon. Choose another directory with -To.' }
    $program = [IO.Path]::Combine($To, 'djdns.exe')
    $updated = [IO.File]::Exists($program)

    $work = [IO.Path]::Combine($To, "install-$([Guid]::NewGuid().ToString('N'))")
    try { $null = [IO.Directory]::CreateDirectory($work) } catch { throw "Cannot write to $To. Choose another directory with -To." }
    try {
        $sums = [IO.Path]::Combine($work, 'SHA256SUMS')
        $new = [IO.Path]::Combine($work, 'djdns.exe')
        Get-ReleaseFile SHA256SUMS $sums
        if ([IO.File]::ReadAllText($sums) -notmatch "(?m)^([0-9a-f]{64})  $([regex]::Escape($name))\r?$") {
            throw "This release has no file $name. It is not listed in $Source/SHA256SUMS."
        }
        $expected = $Matches[1]
        Write-Host "Getting $Source/$name"
        Get-ReleaseFile $name $new
        if ((Get-Sha256 $new) -ne $expected) {
            throw "$name does not match its checksum, so nothing was installed. The file is incomplete or was changed. Download it again."
        }
        $version = Get-ProgramVersion $new
        Move-Program $new $program
    } finally {
        Remove-Item -LiteralPath $work -Recurse -ErrorAction SilentlyContinue
    }

    Write-Host "Installed $version as $program."
    if (-not $NoPath) { Add-ToPath }
    $inMenu = $false
    if (-not $NoMenu) {
        # The program explains a failure, and works without the entry. Some hosts turn its standard error into an exception.
        try { & $program --quiet menu; $inMenu = $LASTEXITCODE -eq 0 } catch { Write-Warning $_.Exception.Message }
    }
    if ($inMenu) { Write-Host 'Added djdns to the Start menu.' }
    if ($updated) {
        Restart-Daemon $program
        if ([IO.Directory]::Exists("$env:ProgramFiles\djdns-service")) {
            Write-Host 'The service has its own copy of the program. To update it, run `djdns system enable` as administrator.'
        }
    } else {
        # `powershell -File` is a child process, so the user's terminal does not have the new PATH.
        $how = if ($inMenu) { 'choose djdns in the Start menu, or run' } else { 'run' }
        Write-Host "To found or join a club in your browser, ${how}:"
        Write-Host "  & '$([Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($program))' open"
    }
}
